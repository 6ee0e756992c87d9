import { expect, test } from 'vitest';
import { ETCD_CLUSTER_MANIFEST, ETCD_INIT_HIDDEN } from '../../../../source/hosts/paths';
import { Lab } from '../../lab';
import { expectEndpoint } from '../endpoint';
import { first, freshNodes } from '../masters';
import { becomesWhole } from '../masters-state';
import { authorize, know, siteKey } from '../ssh-keys';
import { complaint } from '../support';
import { InstallUnderWay, stepEnded } from '../under-way';

/** Freezes the Job's script once it has hidden the init pod's manifest. The brackets keep the pattern from matching itself. */
const FREEZE = `until [ -e ${ETCD_INIT_HIDDEN} ]; do sleep 0.02; done; pkill -STOP -f 'the cluster pod ha[s] replaced'`;

test('one of two masters loses its power between the two pods of its etcd, and the installation ends', async () => {
  const lab = await Lab.open(undefined, console.log);
  const nodes = await freshNodes(lab, { masters: ['master1', 'master2'], workers: [] }, { prepared: false });
  const [master, second] = [first(nodes), lab.host('master2')];
  await authorize(master, second);
  await know(master, second);
  const flags = `--yes --output json --vip ${lab.vip.address} --masters master1,master2 --ssh --ssh-key ${siteKey}`;
  const installer = InstallUnderWay.start(master, flags);
  await installer.reaches('the promotion', stepEnded('etcd-promote-master2'));
  await second.succeed(FREEZE, { timeoutMs: 10 * 60_000 });
  expect(await second.succeed(`grep ^kind: ${ETCD_CLUSTER_MANIFEST}`)).toContain('PodERROR');

  await second.powerCut();
  await second.boot();

  expect(complaint(await installer.ended())).toBe('');
  await becomesWhole(master, nodes.masters);
  await expectEndpoint(nodes, { address: lab.vip.address });
});
