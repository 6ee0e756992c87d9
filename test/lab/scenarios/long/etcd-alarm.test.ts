import { describe, expect, test } from 'vitest';
import { Lab, until } from '../../lab';
import type { LabHost } from '../../lab';
import { doctorCodes } from '../doctor-faults';
import { first, freshNodes } from '../masters';
import { installedCluster } from '../replaced';
import { complaint, eventsOfType, install, kubectl } from '../support';
import type { InstallRun } from '../support';

const manifest = '/etc/kubernetes/manifests/etcd-cluster.yaml';
const pki = '/etc/kubernetes/pki/etcd';
const pair = `--cacert ${pki}/ca.crt --cert ${pki}/healthcheck-client.crt --key ${pki}/healthcheck-client.key`;

/** etcd's JSON API on a master, at the path that 3.3 has, too. */
function askEtcd(host: LabHost, path: string, body: object): Promise<string> {
  const url = `https://${host.address}:2379/v3beta/${path}`;
  return host.succeed(`curl -sS --fail --max-time 10 ${pair} -d @- ${url}`, { input: JSON.stringify(body) });
}

interface Status {
  readonly header: { readonly member_id: string };
  readonly dbSize: string;
}

async function statusOf(host: LabHost): Promise<Status> {
  return JSON.parse(await askEtcd(host, 'maintenance/status', {})) as Status;
}

/** The ID of etcd's container. It changes if a probe restarts etcd. */
async function containerOf(host: LabHost): Promise<string> {
  return (await host.succeed("docker ps --quiet --no-trunc --filter 'name=^/k8s_etcd_'")).trim();
}

/** Edits etcd's manifest atomically, and waits for the new container. */
async function runWith(host: LabHost, edit: string): Promise<void> {
  const before = await containerOf(host);
  await host.succeed(
    `sed '${edit}' ${manifest} >/etc/kubernetes/etcd.edited && mv /etc/kubernetes/etcd.edited ${manifest}`,
  );
  await until(`etcd on ${host.name} to run anew`, 180_000, async () => {
    const now = await containerOf(host);
    if (now === '' || now.includes('\n') || now === before)
      throw new Error(`its container is ${now || 'away'}`);
    const { stdout } = await host.run(`curl -sS --max-time 2 ${pair} https://${host.address}:2379/health`);
    if (!stdout.includes('"true"')) throw new Error(`it says ${stdout}`);
  });
}

/** Rewrites one 1 MB value until etcd is full. All revisions but the last are history. */
const FILL = `
head -c 1000000 /dev/urandom | base64 -w 0 >/root/filler
printf '{"key":"ZmlsbGVy","value":"%s"}' "$(cat /root/filler)" >/root/put
for round in $(seq 60); do
  curl -sS --max-time 20 ${pair} -d @/root/put https://"$1":2379/v3beta/kv/put | grep -q 'space exceeded' && exit 0
done
exit 1
`;

const DELETED = { key: Buffer.from('deleted').toString('base64') };

/** A stand-in for the files of interrupted defragmentations: copies of the database, with a key that is then deleted. */
async function leaveDefragFiles(master: LabHost, masters: readonly LabHost[]): Promise<void> {
  await askEtcd(master, 'kv/put', DELETED);
  for (const host of masters)
    await host.succeed(
      `docker exec --env ETCDCTL_API=3 ${await containerOf(host)} etcdctl --endpoints https://127.0.0.1:2379 ${pair} snapshot save /var/lib/etcd/member/snap/db.tmp`,
    );
  await askEtcd(master, 'kv/deleterange', DELETED);
}

describe('three masters whose etcd has raised an alarm', () => {
  const cluster = installedCluster();
  /** Writes since then that etcd refused, as the apiserver passes it on. */
  const refused = (since: number): number =>
    cluster().writer.attempts.filter(
      ({ at, outcome, detail }) =>
        at > since && outcome !== 'acknowledged' && /space exceeded|corrupt cluster/.test(detail),
    ).length;
  const writesAreRefused = (since: number): Promise<void> =>
    until('a write to be refused', 60_000, () => {
      if (refused(since) === 0) throw new Error(JSON.stringify(cluster().writer.attempts.at(-1)));
    });
  const repaired = async (run: InstallRun, since: number): Promise<void> => {
    expect(complaint(run)).toBe('');
    await cluster().writer.writesAfter(Date.now());
    for (const { address } of cluster().masters) expect(await cluster().writer.lost({ address })).toEqual([]);
    console.log(
      `${String(refused(since))} writes refused, none for ${String(cluster().writer.longestPause(since).ms)} ms until it was repaired`,
    );
  };

  test('NOSPACE: report the quota, free space, and lose no acknowledged write', async () => {
    const { masters } = cluster();
    const [master] = masters;
    if (master === undefined) throw new Error('there is a master');
    const sizes = await Promise.all(masters.map(async host => Number((await statusOf(host)).dbSize)));
    const quota = Math.max(...sizes) + 12 * 1024 * 1024;
    for (const host of masters)
      await runWith(host, `s/^\\( *\\)- etcd$/&\\n\\1- --quota-backend-bytes=${String(quota)}/`);
    await leaveDefragFiles(master, masters);
    const since = Date.now();
    await master.succeed(`sh -s ${master.address}`, { input: FILL, timeoutMs: 300_000 });
    await writesAreRefused(since);
    const containers = await Promise.all(masters.map(containerOf));

    const plan = await install(master, 'readd-member --plan --output plain');
    expect(plan.stdout).toMatch(/NOSPACE/);
    expect(plan.stdout).toMatch(/quota/);
    expect(plan.stdout).not.toMatch(/have not elected a leader/);
    expect(await doctorCodes(master)).toEqual(expect.arrayContaining(['etcd-alarm', 'etcd-quota']));
    // Longer than the old probe needed to end a member: eight times ten seconds.
    await until('the alarm to last', 120_000, () => {
      if (Date.now() - since < 100_000) throw new Error('not long enough yet');
    });
    expect(await Promise.all(masters.map(containerOf))).toEqual(containers);

    const run = await install(master, 'readd-member --yes --output json');
    expect(complaint(run)).toBe('');
    expect(eventsOfType(run.events, 'step-finished').map(({ step }) => step)).toContain('etcd-make-room');
    await repaired(run, since);
    expect(await askEtcd(master, 'maintenance/alarm', { action: 'GET' })).not.toContain('NOSPACE');
    for (const host of masters) expect(Number((await statusOf(host)).dbSize)).toBeLessThan(quota);
    expect(await Promise.all(masters.map(containerOf))).toEqual(containers);

    await askEtcd(master, 'kv/deleterange', { key: 'ZmlsbGVy' });
    for (const host of masters) {
      await runWith(host, '/--quota-backend-bytes=/d');
      // Only a restart reads the keys from the file again.
      expect(await askEtcd(host, 'kv/range', DELETED)).not.toContain(DELETED.key);
    }
  });

  test('CORRUPT: compare their data, and clear the alarm if all members agree', async () => {
    const { masters } = cluster();
    const [master] = masters;
    if (master === undefined) throw new Error('there is a master');
    const since = Date.now();
    const { header } = await statusOf(master);
    await askEtcd(master, 'maintenance/alarm', {
      action: 'ACTIVATE',
      memberID: header.member_id,
      alarm: 'CORRUPT',
    });
    await writesAreRefused(since);
    const plan = await install(master, 'readd-member --plan --output plain');
    expect(plan.stdout).toMatch(/CORRUPT/);
    const run = await install(master, 'readd-member --yes --output json');
    expect(complaint(run)).toBe('');
    expect(eventsOfType(run.events, 'step-finished').map(({ step }) => step)).toContain('etcd-clear-corrupt');
    await repaired(run, since);
    expect(await askEtcd(master, 'maintenance/alarm', { action: 'GET' })).not.toContain('CORRUPT');
    await cluster().expectKnownImages();
  });
});

/** As after an upgrade to 1.29: admin.conf has a group to which older data gives no rights. */
const NEWER_ADMIN = `set -e
kubeadm alpha kubeconfig user --config /var/lib/kube-el7-install/kubeadm-init.yaml --client-name kubernetes-admin --org kubeadm:cluster-admins >/root/admin.conf
cp /root/admin.conf /etc/kubernetes/admin.conf`;

test('a single master is restored from a snapshot with NOSPACE, in which admin.conf has no rights', async () => {
  const lab = await Lab.open(undefined, console.log);
  const master = first(await freshNodes(lab, { masters: ['master1'], workers: [] }, { prepared: true }));
  expect(complaint(await install(master, '--yes --output json'))).toBe('');
  const quota = Number((await statusOf(master)).dbSize) + 12 * 1024 * 1024;
  await runWith(master, `s/^\\( *\\)- etcd$/&\\n\\1- --quota-backend-bytes=${String(quota)}/`);
  await master.succeed(`sh -s ${master.address}`, { input: FILL, timeoutMs: 300_000 });
  expect(complaint(await install(master, 'snapshot save --yes --output json'))).toBe('');
  await master.succeed(NEWER_ADMIN);
  await master.succeed(`rm -rf /var/lib/etcd/member && docker kill ${await containerOf(master)}`);

  const run = await install(master, 'readd-member --yes --accept-data-loss --output json');
  expect(complaint(run)).toBe('');
  const changed = eventsOfType(run.events, 'step-finished').filter(({ outcome }) => outcome === 'changed');
  expect(changed.map(({ step }) => step)).toEqual(
    expect.arrayContaining(['restore-alarms', 'restore-admins']),
  );
  await kubectl(master, '--kubeconfig /etc/kubernetes/admin.conf create configmap afterwards');
  expect(Number((await statusOf(master)).dbSize)).toBeLessThan(quota);
});
