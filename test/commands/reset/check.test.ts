import { describe, expect, it } from 'vitest';
import { readMembership } from '../../../source/cluster/etcd/membership';
import { stillNeeded } from '../../../source/commands/reset/check';
import { KEPT_KUBEADM_CONFIG, KUBEADM_CONFIG } from '../../../source/hosts/paths';
import { answer } from '../../support/http-answer';
import { departure } from './departure';
import { ResetHost, restoredElsewhere } from './reset-host';
import { found } from '../../preflight/found';
import { podText } from '../../support/pod-text';

const unasked = { unasked: true, acceptsLoss: false };
const accepting = { unasked: true, acceptsLoss: true };

describe('the reset of a host', () => {
  it('is allowed for one of three masters, and shows the quorum calculation', async () => {
    const findings = await found(departure(unasked), new ResetHost());
    expect(findings.map(({ level }) => level)).toEqual(['ok', 'warning']);
    expect(findings[0]?.message).toContain(
      'now 3 of 3 voters are healthy, quorum 2; without this host 2 of 2, quorum 2',
    );
  });

  it('is refused, even with --accept-data-loss, if another of three masters is down', async () => {
    const host = new ResetHost();
    host.broken.add('master3');
    const [finding] = await found(departure(accepting), host);
    expect(finding).toMatchObject({ level: 'fatal' });
    expect(finding?.message).toContain(
      'now 2 of 3 voters are healthy, quorum 2; without this host 1 of 2, quorum 2',
    );
    expect(finding?.fix).toContain('Repair etcd on master3');
  });

  const leaderless = () => new ResetHost().respond(/:2381\/health/, answer({ health: 'false' }, 503));
  const alone = (error: string) => leaderless().respond(/0\.[23]:23\d\d\//, { error });

  it.each([
    ['has another CA', () => alone('unable to verify the first certificate'), 'warning'],
    ["only 1 of etcd's 3 voters", () => alone('connect EHOSTUNREACH'), 'warning'],
    ['master3 belongs to another cluster', restoredElsewhere, 'warning'],
    [
      'another cluster',
      () => restoredElsewhere().respond(/0\.1:23\d\d\//, { error: 'ECONNREFUSED' }),
      'warning',
    ],
    [
      'the cluster needs master1',
      () => restoredElsewhere().respond(/:2381\//, { error: 'no answer' }),
      'fatal',
    ],
    ['now 0 of 3 voters are healthy', leaderless, 'fatal'],
  ])('is refused with %j; --accept-data-loss may override that', async (reason, host, level) => {
    const message = expect.stringContaining(reason) as string;
    expect(await found(departure(unasked), host())).toMatchObject([{ level: 'fatal', message }]);
    expect(await found(departure(accepting), host())).toMatchObject([{ level }]);
    const membership = await readMembership(host());
    expect(stillNeeded(membership) === undefined).toBe(level === 'warning');
  });

  it('is allowed if only its own etcd is unhealthy', async () => {
    const host = new ResetHost();
    host.broken.add('master1');
    expect((await found(departure(unasked), host))[0]?.level).toBe('ok');
  });

  it('is refused if the other of two masters is down, as etcd could not commit it', async () => {
    const host = new ResetHost(2);
    host.broken.add('master2');
    expect((await found(departure(unasked), host))[0]?.level).toBe('fatal');
  });

  it('needs --accept-data-loss if no etcd member answers', async () => {
    const host = new ResetHost();
    for (const name of ['master1', 'master2', 'master3']) host.broken.add(name);
    expect((await found(departure(unasked), host))[0]).toMatchObject({ level: 'fatal' });
    expect((await found(departure(unasked), host))[0]?.fix).toContain('--accept-data-loss');
    expect((await found(departure(accepting), host))[0]?.level).toBe('warning');
  });

  it.each([
    [KEPT_KUBEADM_CONFIG, 'master1, 10.0.0.1, master2, 10.0.0.2', 'nor on 10.0.0.2 answers'],
    [KEPT_KUBEADM_CONFIG, 'master1, 10.0.0.1', "master1 is the cluster's only master"],
    // This copy is not updated when masters are added.
    [KUBEADM_CONFIG, 'master1, 10.0.0.1', 'nor on 10.0.0.2, 10.0.0.3 answers'],
  ])('names only current masters if no member answers, and %s lists %s', async (path, names, message) => {
    const host = new ResetHost().put(path, `apiServer:\n  certSANs: [${names}]\n`);
    for (const name of host.pods.keys()) host.broken.add(name);
    const [finding] = await found(departure(unasked), host);
    expect(finding?.level).toBe('fatal');
    expect(finding?.message).toContain(message);
  });

  it('needs --accept-data-loss besides --yes if it is the only master', async () => {
    const host = new ResetHost(1);
    host.put(
      '/etc/kubernetes/manifests/kube-apiserver.yaml',
      podText({ flags: ['--etcd-servers=https://10.0.0.1:2379'] }),
    );
    const unmounted = host.again();
    unmounted.drop('/var/lib/etcd/member/snap/db');
    for (const one of [host, unmounted]) {
      const [refused] = await found(departure(unasked), one);
      expect(refused).toMatchObject({ level: 'fatal' });
      expect(refused?.fix).toContain('--accept-data-loss');
    }
    expect((await found(departure(accepting), host))[0]?.level).toBe('warning');
    expect((await found(departure({ ...unasked, unasked: false }), host))[0]?.level).toBe('warning');
  });

  it('warns on a worker that its node must be deleted from a master', async () => {
    const host = new ResetHost();
    for (const [path] of host.modes()) if (path !== '/etc/kubernetes/kubelet.conf') host.drop(path);
    const [finding] = await found(departure(unasked), host);
    expect(finding?.level).toBe('warning');
    expect(finding?.fix).toContain('kubectl delete node master1');
  });

  it('continues if it was interrupted after the host had left etcd', async () => {
    const host = new ResetHost();
    host.put('/var/lib/kube-el7-install/kept/20261125T180000Z/unfinished', 'reset\n');
    host.put('/var/lib/kube-el7-install/kept/20261125T180000Z/left-etcd', 'yes\n');
    host.members = host.members.slice(1);
    host.broken.add('master3');
    expect((await found(departure(unasked), host))[0]?.message).toContain('this one continues');
  });
});
