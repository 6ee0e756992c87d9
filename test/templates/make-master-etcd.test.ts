import { afterEach, describe, expect, it } from 'vitest';
import { RESTORED_MARKER } from '../../source/snapshots/attempt';
import { NODE_SHELLS } from '../support/shells';
import { MasterTrial } from './master-trial';

const ADMIN = '/etc/kubernetes/admin.conf';
const INIT = '/etc/kubernetes/manifests/etcd-init.yaml';
const CLUSTER = '/etc/kubernetes/manifests/etcd-cluster.yaml';
const HIDDEN = '/etc/kubernetes/manifests/.etcd-init.yaml';
const MEMBER = '/var/lib/etcd/member';
const CLUSTER_ID = '/etc/kubernetes/kube-el7-install/etcd-cluster-id';

let trial: MasterTrial;
afterEach(() => trial.remove());

function startTrial(shell: string, first = false): MasterTrial {
  trial = new MasterTrial(shell, first);
  trial.start();
  return trial;
}

const kind = (path: string): string | undefined => /^kind: (.*)$/m.exec(trial.text(path) ?? '')?.[1];

describe.each(NODE_SHELLS)("etcd's turn in make-master.sh, in %s", shell => {
  it('starts the init pod on "start", stops it on "wait", and moves old data aside for a new attempt', async () => {
    startTrial(shell);
    await trial.until(() => kind(INIT) === 'PodERROR' && kind(CLUSTER) === 'PodERROR');
    trial.turn('start a1');
    await trial.until(() => kind(INIT) === 'Pod' && trial.report.etcd === 'start a1');
    expect(kind(CLUSTER)).toBe('PodERROR');
    trial.write(`${MEMBER}/of-a1`, '');
    trial.turn('wait');
    await trial.until(() => kind(INIT) === 'PodERROR' && trial.report.etcd === 'wait');
    trial.turn('start a2');
    await trial.until(() => trial.report.etcd === 'start a2');
    expect(kind(INIT)).toBe('Pod');
    expect(trial.text(`${MEMBER}.before-a2/of-a1`)).toBe('');
    expect(trial.text(`${MEMBER}/of-a1`)).toBeUndefined();
  });

  it('starts with the current list of members, also if its watch has missed that change', async () => {
    startTrial(shell).turn('out');
    await trial.until(() => trial.report.etcd === 'out');
    trial.write('cluster/secret/etcd-init.yaml', 'kind: PodERROR\nmembers: two\n');
    trial.turn('start a1');
    await trial.until(() => trial.report.etcd === 'start a1');
    expect(trial.text(INIT)).toBe('kind: Pod\nmembers: two\n');
  });

  it('records the cluster ID that is given for an attempt, once the earlier data is moved aside', async () => {
    startTrial(shell);
    trial.write('cluster/secret/etcd-cluster-id', 'a0 c1');
    trial.turn('start a1');
    await trial.until(() => trial.report.etcd === 'start a1');
    trial.write(`${MEMBER}/wal/0.wal`, '');
    trial.write('/proc/net/tcp', ' 0: 0200000A:094C 00000000:0000 0A 0\n');
    trial.write('cluster/secret/etcd-cluster-id', 'a2 c2');
    trial.turn('start a2');
    await trial.until(() => trial.report.etcd?.includes('still ending') === true);
    expect(trial.text(CLUSTER_ID)).toBeUndefined();
    trial.write('/proc/net/tcp', '');
    await trial.until(() => trial.text(CLUSTER_ID) === 'c2\n');
    // As if it had been killed between the start of etcd and the record.
    await trial.kill();
    trial.drop(CLUSTER_ID);
    trial.start();
    await trial.until(() => trial.text(CLUSTER_ID) === 'c2\n');
  });

  it('does not record the cluster ID of an attempt whose data a restore has replaced', async () => {
    startTrial(shell);
    trial.write('cluster/secret/etcd-cluster-id', 'a1 c1');
    trial.turn('start a1');
    await trial.until(() => trial.text(CLUSTER_ID) === 'c1\n');
    await trial.kill();
    trial.write(`${MEMBER}/${RESTORED_MARKER}`, '1\n');
    trial.write(CLUSTER_ID, 'c2\n');
    trial.turn('vote a1');
    trial.start();
    await trial.until(() => trial.report.etcd === 'vote a1');
    expect(trial.text(CLUSTER_ID)).toBe('c2\n');
  });

  it('is not taken from a watch event that is older than the last read', async () => {
    startTrial(shell);
    trial.turn('start a1');
    await trial.until(() => trial.report.etcd === 'start a1');
    trial.late('wait');
    await trial.until(() => trial.text('cluster/late') === undefined);
    trial.store('two');
    await trial.until(() => trial.has('two'));
    expect(trial.output).not.toContain('stopped etcd');
  });

  it('does not start etcd while that of an earlier attempt still listens', async () => {
    startTrial(shell);
    trial.turn('start a1');
    await trial.until(() => kind(INIT) === 'Pod');
    trial.write(`${MEMBER}/of-a1`, '');
    trial.write(
      '/proc/net/tcp6',
      ' 0: 00000000000000000000000000000000:094C 00000000000000000000000000000000:0000 0A 0\n',
    );
    trial.turn('start a2');
    await trial.until(() => trial.report.etcd?.includes('still ending') === true);
    expect(trial.text(INIT)).toBeUndefined();
    expect(trial.text(`${MEMBER}/of-a1`)).toBe('');
    trial.write('/proc/net/tcp6', '');
    await trial.until(() => trial.report.etcd === 'start a2');
    expect(trial.text(`${MEMBER}.before-a2/of-a1`)).toBe('');
  });

  it('does not move data aside in which a disk is mounted', async () => {
    startTrial(shell);
    trial.write(`${MEMBER}/wal/0.wal`, '');
    trial.write('/proc/mounts', `/dev/sdb ${trial.root}${MEMBER}/wal xfs rw 0 0\n`);
    trial.turn('start a1');
    await trial.until(() => trial.report.etcd?.startsWith('refused: a disk is mounted') === true);
    expect(trial.text(`${MEMBER}/wal/0.wal`)).toBe('');
  });

  it("exits to get a new mount if etcd's directory was moved on the host", async () => {
    const mounted = (from: string) => `2 1 8:1 ${from} /var/lib/etcd rw - xfs /dev/sda1 rw\n`;
    startTrial(shell);
    trial.write('/proc/self/mountinfo', mounted('/var/lib/etcd'));
    trial.turn('start a1');
    await trial.until(() => trial.report.etcd === 'start a1');
    trial.write('/proc/self/mountinfo', mounted('/var/lib/etcd.old'));
    trial.turn('start a2');
    await trial.until(() => trial.exited);
    expect(trial.output).toContain('/var/lib/etcd was moved or deleted');
    expect(trial.text('/var/lib/etcd/kube-el7-install-attempt')).toBe('a1\n');
  });

  it('does not restart a member that has lost its data', async () => {
    startTrial(shell);
    trial.turn('start a1');
    await trial.until(() => kind(INIT) === 'Pod');
    trial.write(`${MEMBER}/data`, '');
    await trial.until(() => trial.text('/etc/kubernetes/kube-el7-install/etcd-had-data') !== undefined);
    trial.drop(MEMBER);
    trial.endWatch();
    await trial.until(() => trial.report.etcd?.startsWith("refused: etcd's data is gone") === true);
    trial.drop(INIT);
    trial.drop(ADMIN);
    await trial.until(() => trial.has('one'));
    expect(trial.text(INIT)).toBeUndefined();
  });

  it('leaves a running etcd alone if the turn in the Secret is empty', async () => {
    startTrial(shell);
    trial.turn('start a1');
    await trial.until(() => trial.report.etcd === 'start a1');
    trial.turn('');
    await trial.until(() => trial.report.etcd === 'wait');
    expect(kind(INIT)).toBe('Pod');
  });

  it('does not touch the manifests while a swap is in progress', async () => {
    startTrial(shell);
    trial.turn('start a1');
    await trial.until(() => trial.report.etcd === 'start a1');
    trial.turn('cluster');
    await trial.until(() => trial.report.etcd === 'cluster');
    expect([kind(INIT), kind(CLUSTER)]).toEqual(['Pod', 'PodERROR']);
    trial.write(HIDDEN, trial.text(INIT) ?? '');
    trial.drop(INIT);
    trial.drop(CLUSTER);
    // A later repair shows that a check has run.
    trial.drop(ADMIN);
    await trial.until(() => trial.has('one'));
    expect([kind(INIT), kind(CLUSTER)]).toEqual([undefined, undefined]);
  });

  async function becomesVoter(): Promise<void> {
    startTrial(shell).turn('start a1');
    await trial.until(() => trial.report.etcd === 'start a1');
    trial.write(`${MEMBER}/wal/0.wal`, '');
    trial.turn('vote a1');
    await trial.until(() => trial.report.etcd === 'vote a1');
    await trial.idle();
  }

  async function checksOnce(): Promise<void> {
    trial.drop(ADMIN);
    await trial.until(() => trial.has('one'));
    await trial.idle();
  }

  it('does not start the init pod again if a swap begins during a check', async () => {
    await becomesVoter();
    trial.after('cat', CLUSTER, `mv .${INIT} .${HIDDEN}`);
    await checksOnce();
    expect([kind(INIT), kind(HIDDEN)]).toEqual([undefined, 'Pod']);
  });

  it('does not start the init pod again if a swap ends during a check', async () => {
    await becomesVoter();
    trial.write(HIDDEN, trial.text(INIT) ?? '');
    trial.drop(INIT);
    await trial.idle();
    trial.after('grep', CLUSTER, `sed -i s/PodERROR/Pod/ .${CLUSTER} && rm .${HIDDEN}`);
    await checksOnce();
    expect([kind(INIT), kind(HIDDEN), kind(CLUSTER)]).toEqual([undefined, undefined, 'Pod']);
    expect(trial.output.match(/started etcd/g)).toHaveLength(1);
  });

  it('stops an init pod that runs beside the cluster pod', async () => {
    await becomesVoter();
    trial.write(CLUSTER, 'kind: Pod\n');
    await trial.until(() => kind(INIT) === undefined);
    expect(kind(CLUSTER)).toBe('Pod');
  });

  it('restores the manifest of the cluster pod only if its data still exists', async () => {
    startTrial(shell);
    await trial.until(() => kind(INIT) === 'PodERROR' && kind(CLUSTER) === 'PodERROR');
    trial.write(`${MEMBER}/wal/0.wal`, '');
    trial.turn('cluster');
    await trial.until(() => trial.report.etcd === 'cluster');
    trial.drop(INIT);
    trial.write(CLUSTER, '');
    await trial.until(() => kind(CLUSTER) === 'Pod');
    expect(trial.text(INIT)).toBeUndefined();
    trial.drop(CLUSTER);
    await trial.until(() => kind(CLUSTER) === 'Pod');
    trial.drop(MEMBER);
    trial.endWatch();
    trial.drop(CLUSTER);
    await trial.until(() => trial.report.etcd?.startsWith('refused') === true);
    expect(trial.text(CLUSTER)).toBeUndefined();
  });

  it.each([
    ['the pod that it began as', INIT],
    ['the cluster pod', CLUSTER],
  ])('stops %s on "out", and reports "out" only once its port is closed', async (_, path) => {
    startTrial(shell);
    await trial.until(() => kind(INIT) === 'PodERROR' && kind(CLUSTER) === 'PodERROR');
    trial.write(`${MEMBER}/data`, '');
    trial.write(path, 'kind: Pod\n');
    trial.write(HIDDEN, 'kind: Pod\n');
    trial.write('/proc/net/tcp', ' 0: 0200000A:094C 00000000:0000 0A 0\n');
    trial.turn('out');
    await trial.until(() => trial.report.etcd === 'wait, etcd is still ending');
    expect(trial.list('/etc/kubernetes/manifests').filter(name => name.includes('etcd'))).toEqual([]);
    trial.write('/proc/net/tcp', '');
    await trial.until(() => trial.report.etcd === 'out');
    // The manifests are not restored while other files are repaired, and the data stays.
    trial.drop(ADMIN);
    await trial.until(() => trial.has('one'));
    expect([kind(INIT), kind(CLUSTER), trial.text(`${MEMBER}/data`)]).toEqual([undefined, undefined, '']);
    trial.turn('start a9');
    await trial.until(() => trial.report.etcd === 'start a9');
    expect(kind(INIT)).toBe('Pod');
    expect(trial.text(`${MEMBER}.before-a9/data`)).toBe('');
  });

  it.each([
    ['', MEMBER],
    [', though the mount point of its disk is there', `${MEMBER}/wal/0.wal`],
  ])('reports that the data of the cluster pod is gone%s', async (_, lost) => {
    startTrial(shell);
    await trial.until(() => kind(CLUSTER) === 'PodERROR');
    trial.write(`${MEMBER}/wal/0.wal`, '');
    trial.write(CLUSTER, 'kind: Pod\n');
    trial.turn('cluster');
    await trial.until(() => trial.report.etcd === 'cluster');
    trial.drop(lost);
    trial.endWatch();
    await trial.until(() => trial.report.etcd?.startsWith("refused: etcd's data is gone") === true);
    expect(kind(CLUSTER)).toBe('Pod');
    trial.turn('out');
    await trial.until(() => trial.report.etcd === 'out');
    expect(kind(CLUSTER)).toBeUndefined();
  });

  it('leaves the init pod of the first master alone', async () => {
    trial = new MasterTrial(shell, true);
    trial.write(INIT, 'kind: Pod\n');
    trial.start();
    await trial.until(() => kind(CLUSTER) === 'PodERROR' && trial.report.complete === true);
    trial.turn('start a1');
    trial.drop(CLUSTER);
    await trial.until(() => kind(CLUSTER) === 'PodERROR');
    expect(trial.text(INIT)).toBe('kind: Pod\n');
    trial.drop(INIT);
    trial.drop(ADMIN);
    await trial.until(() => trial.has('one'));
    expect(trial.text(INIT)).toBeUndefined();
  });
});
