import { setTimeout as delay } from 'node:timers/promises';
import { dump, load } from 'js-yaml';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { stateIn } from '../../../../source/cluster/network/keepalived-state';
import { APISERVER_MANIFEST, STATIC_PODS } from '../../../../source/hosts/paths';
import { Lab, until, type LabHost } from '../../lab';
import { administratorAccess } from '../../watch/api';
import { ApiProber } from '../../watch/prober';
import { freshNodes, type Nodes } from '../masters';
import { becomesWhole } from '../masters-state';
import { authorize, know, siteKey } from '../ssh-keys';
import { complaint, eventsOfType, install, kubectl, problems } from '../support';
import { InstallUnderWay, stepEnded } from '../under-way';

/** The address at which keepalived's check asks its apiserver. A wrong one is a stand-in for any cause of FAULT. */
const CHECKED = '/var/lib/kubelet/pods/*/volumes/*/completed/own';

describe("two masters, and the second one's keepalived in FAULT", () => {
  let lab: Lab;
  let nodes: Nodes;
  let first: LabHost;
  let second: LabHost;
  let prober: ApiProber | undefined;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    nodes = await freshNodes(lab, { masters: ['master1', 'master2'], workers: [] }, { prepared: false });
    [first, second] = [lab.host('master1'), lab.host('master2')];
    await authorize(first, second);
    await know(first, second);
    const flags = `--vip ${lab.vip.address} --masters master1,master2 --ssh --ssh-key ${siteKey}`;
    expect(complaint(await install(first, `--yes --output json ${flags}`))).toBe('');
    // As if the kubelet had been restarted before it linked the log.
    await first.succeed('rm -f /var/log/pods/*keepalived*/*/*.log');
    await second.succeed(`echo 127.0.0.9 | tee ${CHECKED}`);
    await until('FAULT', 120_000, async () => {
      expect(stateIn(await kubectl(first, '-n kube-system logs keepalived-master2'))).toBe('FAULT');
    });
    prober = await ApiProber.start(await administratorAccess(first, { address: lab.vip.address }));
  });

  afterAll(() => prober?.stop());

  test.each([
    ['reset', () => first],
    ['masters remove master1', () => second],
  ])('%s is refused', async (command, host) => {
    const run = await install(host(), `${command} --yes --output json`);
    expect(run.code).toBe(2);
    expect(problems(run, 'vip-successor')).toContain('master2 is in the state FAULT');
  });

  test('certs renew keeps the VIP until that ends, also with manifests in JSON and flow style', async () => {
    const rewrite = async (path: string, written: (pod: unknown) => string) => {
      const input = written(load(await first.succeed(`cat ${path}`)));
      await first.succeed(`cat >${STATIC_PODS}/.new && mv ${STATIC_PODS}/.new ${path}`, { input });
    };
    await rewrite(APISERVER_MANIFEST, pod => JSON.stringify(pod));
    await rewrite(`${STATIC_PODS}/kube-controller-manager.yaml`, pod => dump(pod, { flowLevel: 1 }));
    const began = Date.now();
    const installer = InstallUnderWay.start(first, 'certs renew --all --yes --output json');
    await installer.reaches('the hand-over', stepEnded('renew-kubelet'));
    // Without the wait, the VIP is released in this time.
    await delay(4000);
    await second.succeed(`echo ${second.address} | tee ${CHECKED}`);
    const run = await installer.ended();
    console.log(`the API was away for at most ${String(prober?.longestAbsence(began).ms)} ms`);
    expect(complaint(run)).toBe('');
    const waits = eventsOfType(run.events, 'wait-progress').map(({ title }) => title);
    expect(waits).toContain('master2 can take the VIP');
    await becomesWhole(first, nodes.masters);
  });

  test('the first one can be removed afterwards', async () => {
    expect(complaint(await install(second, 'masters remove master1 --yes --output json'))).toBe('');
    const atVip = `--kubeconfig /etc/kubernetes/admin.conf --server https://${lab.vip.address}:6443`;
    expect(await kubectl(second, `${atVip} get --raw /healthz`)).toBe('ok');
  });
});
