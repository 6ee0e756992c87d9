import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ADMIN_CONF, PKI } from '../../../../source/hosts/paths';
import { snapshotRoot } from '../../hosts/root';
import { until, type LabHost } from '../../lab';
import { AddressWatch } from '../../watch/address';
import { doctorCodes } from '../doctor-faults';
import { expectNothingLost, inUse } from '../in-use';
import { joinInPlace } from '../masters';
import { becomesWhole } from '../masters-state';
import { complaint, home, install, kubectl, problems } from '../support';

const run = (host: LabHost, command: string) => install(host, `${command} --yes --output json`);
const admin = (host: LabHost, words: string) => host.succeed(`kubectl --kubeconfig ${ADMIN_CONF} ${words}`);

/** Runs the first command in backticks. */
const follow = (host: LabHost, hint: string) => host.succeed(/`(.*?)`/.exec(hint)?.[1] ?? `false # ${hint}`);

/** Takes a snapshot of a host's disks. The result reverts the host to it, and boots it. */
async function snapshot(host: LabHost): Promise<() => Promise<void>> {
  await host.powerCut();
  const revert = await snapshotRoot({ directory: host.directory, root: host.rootPath });
  await host.boot();
  return async () => {
    await host.powerCut();
    await revert();
    await host.boot();
  };
}

describe('three masters that are hardened by hand, and reverted to snapshots of their disks', () => {
  const cluster = inUse();
  let [one, two, three] = [] as unknown as readonly [LabHost, LabHost, LabHost];
  let revertThird: () => Promise<void>;
  const whole = () => becomesWhole(one, [one, two, three]);

  beforeAll(() => {
    [one, two, three] = cluster().nodes.masters as [LabHost, LabHost, LabHost];
  });

  test('repair a member that has forgotten writes', async () => {
    const since = Date.now();
    const revert = await snapshot(two);
    await whole();
    await revert();
    await until('the diagnosis', 240_000, async () => {
      expect((await install(one, 'readd-member --plan')).stdout).toMatch(/master2 is\s+damaged/);
    });
    expect(complaint(await run(one, 'readd-member'))).toBe('');
    await whole();
    await expectNothingLost(cluster(), 'a reverted master', since);
  });

  test('refuse a rotation while pods would get no token, or admin.conf selects another cluster', async () => {
    // Their certificate is from the old CA.
    await Promise.all([cluster().writer.stop(), cluster().prober.stop()]);
    revertThird = await snapshot(three);
    await whole();
    await kubectl(
      one,
      `-n kube-system patch $(kubectl -n kube-system get sa -o name) --patch '{"automountServiceAccountToken":false}'`,
    );
    const pair = `--client-certificate ${PKI}/front-proxy-client.crt --client-key ${PKI}/front-proxy-client.key`;
    await admin(one, `config set-credentials alice --embed-certs ${pair}`);
    await admin(
      one,
      `config set-cluster dev --embed-certs --certificate-authority ${PKI}/front-proxy-ca.crt --server https://127.0.0.1:1`,
    );
    await admin(one, 'config set-context dev --cluster dev --user alice');
    await admin(one, 'config use-context dev');
    expect(await doctorCodes(one)).toEqual(expect.arrayContaining(['pod-token', 'host-changed']));
    const refused = await run(one, 'certs rotate-ca');
    expect(problems(refused, 'admission')).toMatch(/^fatal: .* kube-proxy, coredns and flannel cannot/);
    for (const check of ['admin-context', 'admission']) await follow(one, problems(refused, check));
    expect(await doctorCodes(one)).not.toContain('pod-token');
  });

  test("say how to undo a namespace in another master's admin.conf", async () => {
    const reported = () => kubectl(one, `get node ${two.name} -o jsonpath='{.metadata.annotations}'`);
    const EDITED = /changed[^\]]*admin\.conf/;
    await admin(two, 'config set-context --current --namespace shop');
    await until('the edit to be reported', 360_000, async () => {
      expect(await reported()).toMatch(EDITED);
    });
    await follow(two, complaint(await run(one, 'certs rotate-ca')).replace(/^[^]*On that master/, ''));
    await until('the stored file', 60_000, async () => {
      expect(await reported()).not.toMatch(EDITED);
    });
  });

  test.each([1, 2, 3])(
    "keep the modes of certificates and the site's context in run %i of a rotation",
    async () => {
      const context = () => admin(one, 'config view --raw --minify --context dev | sha256sum');
      const before = await context();
      await two.succeed(`chmod 600 ${PKI}/*.crt`);
      expect(complaint(await run(one, 'certs rotate-ca'))).toBe('');
      expect(await two.succeed(`find ${PKI}/*.crt ! -perm 600 ! -name ca-signer.crt`)).toBe('');
      expect(await context()).toBe(before);
    },
  );

  test('do not give the VIP to a master from before the rotation', async () => {
    await revertThird();
    await until('keepalived and etcd', 180_000, () => three.succeed('pgrep -x keepalived && pgrep -x etcd'));
    const vip = new AddressWatch(cluster().lab.vip.address, [three], 200);
    // As at an address that the others do not know any more, it hears no owner.
    await three.succeed('iptables -I INPUT -p 112 -j DROP');
    onTestFinished(async () => {
      vip.stop();
      await three.succeed('iptables -D INPUT -p 112 -j DROP');
    });
    await three.succeed('sleep 45');
    expect(vip.seen.flatMap(({ owners }) => owners)).toEqual([]);
  });

  test('refuse a restore on that master, and say how to replace it', async () => {
    expect((await doctorCodes(three))[0]).toBe('etcd-certificate');
    const refused = await run(three, 'readd-member --accept-data-loss');
    expect(problems(refused, 'recovery')).toMatch(/fatal: .*master1 and master2 has another CA/);
    const { stdout } = await one.run(`${home}/kube-el7-install doctor --output json`);
    expect(stdout).toMatch(/If master3 was reverted.*reset --accept-data-loss/);
    expect(complaint(await run(three, 'reset --accept-data-loss'))).toBe('');
    await joinInPlace(three, one);
    expect(complaint(await run(one, 'readd-member'))).toBe('');
    await whole();
  });
});
