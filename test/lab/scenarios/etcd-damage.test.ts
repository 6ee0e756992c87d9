import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { LogReader, type LogState } from '../../../source/snapshots/wal/log';
import { labRuntime } from '../installer';
import { Lab, until } from '../lab';
import type { LabHost } from '../lab';
import { doctorCodes } from './doctor-faults';
import { expectKnownImages } from './known-images';
import { standingMaster } from './installed-master';
import { eventsOfType, install, kubectl } from './support';

const MEMBER = '/var/lib/etcd/member';
/** The data as etcd left it. */
const WHOLE = '/var/lib/etcd/as-it-was';
const MANIFESTS = '/etc/kubernetes/manifests';
const PODS = ['etcd-cluster.yaml', 'kube-apiserver.yaml'];
const SNAPSHOTS = '/var/lib/kube-el7-install/snapshots';
const TLS = ['cacert /etc/kubernetes/pki/etcd/ca.crt', 'cert /etc/kubernetes/pki/etcd/healthcheck-client.crt']
  .concat('key /etc/kubernetes/pki/etcd/healthcheck-client.key')
  .map(one => `--${one}`)
  .join(' ');

/** Shell commands for etcd's containers. */
const ETCD = {
  docker: {
    exec: 'docker exec $(docker ps --quiet --filter name=k8s_etcd_etcd-cluster)',
    running: 'docker ps --quiet --filter name=k8s_.*_etcd-cluster',
    remove: 'docker ps --all --quiet --filter name=k8s_.*_etcd-cluster | xargs -r docker rm --force',
    state: "docker ps --all --filter name=k8s_etcd_etcd-cluster --format '{{.Status}}' | head -n 1",
  },
  containerd: {
    exec: `ctr --namespace k8s.io tasks exec --exec-id save $(crictl ps --quiet | grep ^$(crictl ps | awk '$3 == "etcd" { print $1 }'))`,
    running: 'crictl ps | grep etcd-cluster',
    remove: "crictl pods | awk '/etcd-cluster/ { print $1 }' | xargs -r crictl rmp",
    state: `crictl ps --all | awk '$3 == "etcd" { print $4, $2 }' | sort -n | tail -n 1 | cut -d' ' -f2`,
  },
}[labRuntime];

/** Simulates disk damage by hand, and compares the installer's report with what the real etcd does. */
describe('a single master whose etcd has damaged data', () => {
  let lab: Lab;
  let master: LabHost;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    master = await standingMaster(lab);
    const client = TLS.replace('--cert ', '--cert=')
      .replace('--key ', '--key=')
      .replace('--cacert ', '--cacert=');
    await master.succeed(`${ETCD.exec} etcdctl ${client} snapshot save /var/lib/etcd/nightly.db`);
    await master.succeed(
      `mkdir -p -m 700 ${SNAPSHOTS} && mv /var/lib/etcd/nightly.db ${SNAPSHOTS}/nightly.db`,
    );
    await kubectl(
      master,
      `create configmap --namespace default long --from-literal=word=${'x'.repeat(3000)}`,
    );
    await kubectl(master, 'create configmap --namespace default written-after-the-snapshot');
    await end(master);
    await master.succeed(`cp --archive --sparse=always ${MEMBER} ${WHOLE}`);
  });

  afterAll(async () => {
    await end(master);
    await master.succeed(`rm -rf ${MEMBER} && mv ${WHOLE} ${MEMBER} && rm -f ${SNAPSHOTS}/nightly.db`);
    await begin(master, PODS);
    await until('the API answers again', 180_000, () => master.succeed('kubectl get --raw /healthz'));
    await expectKnownImages([master]);
  });

  test.each<readonly [string, (log: LogState, file: string) => string]>([
    ['as it was', () => 'true'],
    ['with its last record torn', ({ end: at }, file) => `truncate --size=${at - 3} ${file}`],
  ])(
    "is offered its own data %s, with a revision between the last write and etcd's own",
    async (_, damage) => {
      await damaged(master, damage);
      const output = await examined(master);
      expect(output).toContain('Nothing that had reached its disk is lost.');
      const [, revision] = /\bmember: revision (\d+)/.exec(output) ?? [];
      await begin(master, ['etcd-cluster.yaml']);
      expect(await outcome(master)).toBe('healthy');
      // A lease that has expired in the meantime deletes its keys, which raises the revision.
      expect(Number(await revisionOf(master))).toBeGreaterThanOrEqual(Number(revision));
      const written = await modifiedAt(master, '/registry/configmaps/default/written-after-the-snapshot');
      expect(written).toBeGreaterThan(0);
      expect(written).toBeLessThanOrEqual(Number(revision));
    },
  );

  test('is told to turn swap off, before any restore, if the kubelet exits because of it', async () => {
    await damaged(master, () => 'true');
    await master.succeed(
      '(cat /proc/swaps; echo "/dev/dm-1 partition 2097148 0 -2") > /run/swaps && mount --bind /run/swaps /proc/swaps',
    );
    onTestFinished(async () => {
      await master.succeed('umount /proc/swaps && systemctl restart kubelet');
    });
    await master.succeed('systemctl restart kubelet');
    expect(await examined(master)).toMatch(/the kubelet does not run.*swapoff -a.*Only if that is not/);
  });

  test('starts without the end of its log if a sector of an earlier entry is zeroed, and doctor reports it', async () => {
    await damaged(
      master,
      (_, file) =>
        `at=$(grep --text --byte-offset --only-matching ${'x'.repeat(1100)} ${file} | sed -n '1s/:.*//p') && dd if=/dev/zero of=${file} bs=512 seek=$((at / 512 + 1)) count=1 conv=notrunc status=none`,
    );
    await begin(master, ['etcd-cluster.yaml']);
    expect(await outcome(master)).toBe('healthy');
    expect(await doctorCodes(master)).toContain('etcd-log-shortened');
  });

  test.each<readonly [string, RegExp, (log: LogState, file: string) => string]>([
    [
      'a byte of its log has changed',
      /its log is damaged \((etcdmain|discovery failed): walpb: crc mismatch\)/,
      // In the data of an entry: etcd reports other errors for other parts, and ignores all after some of them.
      (_, file) =>
        `printf x | dd of=${file} bs=1 seek=$(grep --text --byte-offset --only-matching /registry/ ${file} | sed -n '20{s/:.*//p;q}') conv=notrunc status=none`,
    ],
    [
      'the end of its database is lost',
      /its database is damaged/,
      // The file can be much longer than its pages, whose number is at byte 56 (bbolt's meta.pgid).
      () => `truncate --size=$(($(od -An -tu8 -j56 -N8 ${MEMBER}/snap/db) / 2 * 4096)) ${MEMBER}/snap/db`,
    ],
    [
      'every third page of its database is zeroed',
      /its database is damaged \(panic: (freepages|assertion failed: Page expected)/,
      () =>
        `for at in $(seq 2 3 $(($(stat -c %s ${MEMBER}/snap/db) / 4096 - 1))); do dd if=/dev/zero of=${MEMBER}/snap/db bs=4096 seek=$at count=1 conv=notrunc status=none; done`,
    ],
  ])('is offered a snapshot instead of its own data, with the reason, if %s', async (_, why, damage) => {
    await damaged(master, damage);
    await begin(master, ['etcd-cluster.yaml']);
    expect(await outcome(master)).toBe('ended');
    const output = await examined(master);
    expect(output).toMatch(why);
    expect(output).toContain("This host's own etcd data cannot be used: ");
    expect(output).not.toMatch(/\bmember\)?: revision/);
    expect(output).not.toContain('Nothing that had reached its disk is lost');
    expect(output).toContain(`${SNAPSHOTS}/nightly.db: revision`);
    await end(master);
  });
});

/** Hides the etcd and apiserver manifests from the kubelet, which ignores dotfiles, and waits until etcd has stopped. */
async function end(host: LabHost): Promise<void> {
  for (const pod of PODS)
    await host.succeed(`cd ${MANIFESTS} && if [ -e ${pod} ]; then mv ${pod} .${pod}; fi`);
  const ended = `test -z "$(${ETCD.running})"`;
  // Without an API, the kubelet may overlook a pod that it had just started. That one is removed below.
  await until('etcd to end', 30_000, () => host.succeed(ended)).catch(() => undefined);
  // The kubelet may be removing the same containers.
  await until("etcd's containers to be gone", 60_000, () => host.succeed(`${ETCD.remove} && ${ended}`));
}

async function begin(host: LabHost, pods: readonly string[]): Promise<void> {
  for (const pod of pods) await host.succeed(`cd ${MANIFESTS} && mv .${pod} ${pod}`);
}

/** Restores the original data, reads the log, and then applies the damage. */
async function damaged(host: LabHost, damage: (log: LogState, file: string) => string): Promise<void> {
  await end(host);
  await host.succeed(`rm -rf ${MEMBER} && cp --archive --sparse=always ${WHOLE} ${MEMBER}`);
  const file = (await host.succeed(`ls -1 ${MEMBER}/wal/*-*.wal | tail -n 1`)).trim();
  const reader = new LogReader();
  reader.add(gunzipSync(Buffer.from(await host.succeed(`gzip -c ${file} | base64 -w 0`), 'base64')), true);
  const state = reader.result();
  if ('damage' in state) throw new Error(`the log cannot be read before it is damaged: ${state.damage}`);
  await host.succeed(damage(state, file));
}

/** The findings of the preflight checks. */
async function examined(host: LabHost): Promise<string> {
  const run = await install(host, 'readd-member --yes --output json');
  expect(run.code).toBe(2);
  return eventsOfType(run.events, 'check-finished')
    .flatMap(({ findings }) => findings.map(({ message, fix = '' }) => `${message} ${fix}`))
    .join('\n');
}

/** Whether the real etcd becomes healthy or exits with this data. */
async function outcome(host: LabHost): Promise<string> {
  return until('etcd to be healthy, or to end', 90_000, async () => {
    const health = await host.run(`curl --silent --max-time 2 ${TLS} https://127.0.0.1:2379/health`);
    if (/"health":\s*"true"/.test(health.stdout)) return 'healthy';
    const state = await host.succeed(ETCD.state);
    if (/^exited/i.test(state)) return 'ended';
    throw new Error(state);
  });
}

async function revisionOf(host: LabHost): Promise<string | undefined> {
  const status = await host.succeed(
    `curl --silent --fail ${TLS} --data '{}' https://127.0.0.1:2379/v3/maintenance/status`,
  );
  return /"revision":"(\d+)"/.exec(status)?.[1];
}

/** The revision of the newest write to a key, as etcd has it. */
async function modifiedAt(host: LabHost, key: string): Promise<number> {
  const body = JSON.stringify({ key: Buffer.from(key).toString('base64') });
  const answer = await host.succeed(
    `curl --silent --fail ${TLS} --data '${body}' https://127.0.0.1:2379/v3/kv/range`,
  );
  return Number(/"mod_revision":"(\d+)"/.exec(answer)?.[1] ?? 0);
}
