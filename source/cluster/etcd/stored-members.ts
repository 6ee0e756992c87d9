// The members of kubeadm's stacked etcd, while none of them answers.
import type { HostReader } from '../../engine/host';
import { SNAPSHOTS } from '../../hosts/paths';
import { parseMembers, type EtcdMember } from '../../kubernetes/etcd/cluster';
import { bucketIn } from './bolt';

/** From etcd's database, or if that is damaged, from the latest snapshot. */
export async function storedMembers(
  host: HostReader,
  dataDirectory: string,
): Promise<readonly EtcdMember[] | undefined> {
  const saved = ((await host.list(SNAPSHOTS)) ?? []).filter(name => /^\d{8}T.*\.db$/.test(name)).slice(-1);
  for (const file of [`${dataDirectory}/member/snap/db`, ...saved.map(name => `${SNAPSHOTS}/${name}`)]) {
    const members = parseMembers(`[${(await bucketIn(host, file, 'members'))?.join() ?? ''}]`) ?? [];
    if (members.length > 0) return named(host, file, members);
  }
  return undefined;
}

/**
 * etcd 3.5 stores a member as it was added, so without a name. The same file has the pods that run the members.
 * It may still have deleted ones too, so an address with several names gets none.
 */
async function named(
  host: HostReader,
  file: string,
  members: readonly EtcdMember[],
): Promise<readonly EtcdMember[]> {
  if (members.every(({ name }) => name !== '')) return members;
  const flags = '--(listen-peer-urls=https?://[0-9.]+:[0-9]+|name=[a-zA-Z0-9._-]+)';
  const { stdout } = await host.query({
    file: 'grep',
    args: ['-aoE', '-e', flags, file],
    env: { LC_ALL: 'C' },
  });
  // kubeadm sorts the flags.
  const pods = [...stdout.matchAll(/^--listen-peer-urls=(.*)\n--name=(.*)/gm)];
  return members.map(member => {
    const [name = '', ...others] = new Set(
      pods.filter(pod => pod[1] === member.peerUrls[0]).map(pod => pod[2]),
    );
    return member.name !== '' || others.length > 0 ? member : { ...member, name };
  });
}
