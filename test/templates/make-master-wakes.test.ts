import { cpSync, mkdirSync, readFileSync, renameSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { NODE_SHELLS } from '../support/shells';
import { MasterTrial } from './master-trial';

const ADMIN = '/etc/kubernetes/admin.conf';
const APISERVER = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const PKI = '/etc/kubernetes/pki';
const MEMBER = '/var/lib/etcd/member';

let trial: MasterTrial;
afterEach(() => trial.remove());

async function settled(shell: string): Promise<void> {
  trial = new MasterTrial(shell, true);
  trial.start();
  await trial.until(() => trial.report.tainted === true);
}

describe.each(NODE_SHELLS)('make-master.sh with inotify, in %s', shell => {
  it('exits if the process that watches the Secret is killed', async () => {
    await settled(shell);
    const parentOf = (pid: number) =>
      Number(/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
    // kubectl runs in a pipeline of that process.
    const watcher = parentOf(parentOf(Number(trial.text('run/watching'))));
    expect(trial.exited).toBe(false);
    process.kill(watcher, 'SIGKILL');
    await trial.until(() => trial.exited);
    expect(trial.output).toContain('watch_secret has ended');
  });

  it('starts no programs while nothing changes', async () => {
    await settled(shell);
    const before = await trial.idle();
    expect(before).toBeGreaterThan(20);
    // Five times the interval between checks while something is pending.
    await setTimeout(250);
    expect(trial.started).toBe(before);
  });

  it('wakes up if a file is deleted or emptied, and is idle again afterwards', async () => {
    await settled(shell);
    const lose: readonly (() => void)[] = [
      () => {
        trial.drop(ADMIN);
      },
      () => {
        trial.write(ADMIN, '');
      },
      () => {
        trial.drop(APISERVER);
      },
      // The new directory may get the same inode number.
      () => {
        trial.removeFolder(PKI);
      },
      () => {
        trial.drop(`${PKI}/etcd/peer.key`);
      },
    ];
    for (const one of lose) {
      const before = await trial.idle();
      one();
      await trial.until(() => trial.has('one'));
      expect(trial.started).toBeGreaterThan(before);
    }
    expect(trial.output).not.toContain('tail cannot use inotify');
  });

  it('restores a file that is deleted again right after it was restored', async () => {
    await settled(shell);
    for (let times = 0; times < 3; times += 1) {
      trial.drop(ADMIN);
      await trial.until(() => trial.has('one'));
    }
  });

  it('reports a file that somebody else replaced, until its content is restored', async () => {
    await settled(shell);
    await trial.idle();
    trial.write(ADMIN, 'mine\n');
    await trial.until(() => trial.report.changed?.[0] === ADMIN);
    await trial.idle();
    trial.write(ADMIN, trial.content(ADMIN, 'one'));
    await trial.until(() => trial.report.changed?.length === 0);
  });

  it('checks all files when its watch restarts, and then watches the current directories', async () => {
    await settled(shell);
    await trial.idle();
    // No event reports a directory that is moved away.
    renameSync(join(trial.root, PKI), join(trial.root, 'moved'));
    trial.endWatch();
    await trial.until(() => trial.has('one'));
    await trial.idle();
    // Nor does one report that an identical copy has replaced it.
    renameSync(join(trial.root, PKI), join(trial.root, 'moved too'));
    cpSync(join(trial.root, 'moved too'), join(trial.root, PKI), { recursive: true });
    trial.endWatch();
    await trial.idle();
    trial.drop(`${PKI}/ca.key`);
    await trial.until(() => trial.has('one'));
  });

  it('records that etcd has data once its member directory appears', async () => {
    trial = new MasterTrial(shell);
    trial.start();
    trial.turn('start a1');
    await trial.until(() => trial.report.tainted === true && trial.report.etcd === 'start a1');
    await trial.idle();
    mkdirSync(join(trial.root, MEMBER));
    await trial.until(() => trial.text('/etc/kubernetes/kube-el7-install/etcd-had-data') === 'a1\n');
  });

  it('keeps polling while the previous etcd is stopping, and is idle afterwards', async () => {
    trial = new MasterTrial(shell);
    trial.write('/proc/net/tcp', ' 0: 0200000A:094C 00000000:0000 0A 0\n');
    trial.turn('out');
    trial.start();
    await trial.until(
      () => trial.report.etcd === 'wait, etcd is still ending' && trial.report.tainted === true,
    );
    const before = trial.started;
    await trial.until(() => trial.started > before + 5);
    trial.write('/proc/net/tcp', '');
    await trial.until(() => trial.report.etcd === 'out');
    const after = await trial.idle();
    await setTimeout(250);
    expect(trial.started).toBe(after);
  });
});

describe.each(NODE_SHELLS)("keepalived's manifest, in %s", shell => {
  const KEEPALIVED = '/etc/kubernetes/manifests/keepalived.yaml';
  const ASIDE = '/etc/kubernetes/manifests/.keepalived.yaml';
  const minutesAgo = (minutes: number): void => {
    const at = Date.now() / 1000 - minutes * 60;
    utimesSync(join(trial.root, ASIDE), at, at);
  };

  it('is not restored while a swap has moved it aside, unless the swap is stale', async () => {
    trial = new MasterTrial(shell, true);
    trial.start();
    await trial.until(() => trial.report.complete === true);
    trial.write(ASIDE, 'aside\n');
    trial.drop(KEEPALIVED);
    // The repair of another file shows that a check has run.
    trial.drop(ADMIN);
    await trial.until(() => trial.text(ADMIN) === trial.content(ADMIN, 'one'));
    trial.drop(APISERVER);
    await trial.until(() => trial.text(APISERVER) === trial.content(APISERVER, 'one'));
    expect(trial.text(KEEPALIVED)).toBeUndefined();
    minutesAgo(6);
    // With the operator's changes, not from the Secret.
    await trial.until(() => trial.text(KEEPALIVED) === 'aside\n');
    // As on a host whose clock was set back by a power cut.
    trial.write(ASIDE, 'later\n');
    minutesAgo(-90);
    trial.drop(KEEPALIVED);
    await trial.until(() => trial.text(KEEPALIVED) === 'later\n');
  });

  it('gets the update that the Secret received while it was hidden', async () => {
    await settled(shell);
    const [here, aside] = [join(trial.root, KEEPALIVED), join(trial.root, ASIDE)];
    renameSync(here, aside);
    trial.store('two');
    await trial.until(() => trial.text(ADMIN) === trial.content(ADMIN, 'two'));
    renameSync(aside, here);
    await trial.until(() => trial.has('two'));
  });
});

describe.each(NODE_SHELLS)('the watch of the Secret, in %s', shell => {
  const MANIFESTS = '/etc/kubernetes/manifests';

  it('notices a change that is made while it connects', async () => {
    await settled(shell);
    trial.write('cluster/connecting', '');
    await trial.until(() => trial.text('cluster/waited') !== undefined);
    trial.store('two');
    trial.drop('cluster/waited');
    await trial.until(() => trial.text('cluster/waited') !== undefined);
    trial.drop('cluster/connecting');
    await trial.until(() => trial.text(ADMIN) === trial.content(ADMIN, 'two'));
    expect(trial.has('one')).toBe(false);
  });

  it('restarts after this master hands over the VIP, because it was connected to the VIP', async () => {
    await settled(shell);
    trial.deafen();
    await trial.until(() => trial.text('cluster/deaf') === undefined);
    trial.store('two');
    // In one rename, as the Job does: a check in between would find it missing and restore it.
    const here = join(trial.root, MANIFESTS, 'keepalived.yaml');
    const aside = join(trial.root, MANIFESTS, '.keepalived.yaml');
    renameSync(here, aside);
    // The second repair shows that a whole check has run since. Both still use the old Secret.
    for (const path of [ADMIN, APISERVER]) {
      trial.drop(path);
      await trial.until(() => trial.text(path) === trial.content(path, 'one'));
    }
    expect(trial.has('one')).toBe(false);
    renameSync(aside, here);
    await trial.until(() => trial.text(ADMIN) === trial.content(ADMIN, 'two'));
    expect(trial.output).not.toContain('cannot be watched');
  });
});
