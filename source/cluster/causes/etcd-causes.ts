import type { Advice } from '../../engine/advice';

export interface EtcdCause extends Advice {
  readonly pattern: RegExp;
  readonly code: string;
  readonly damaged?: boolean;
  /** Other programs print it too, so it counts only in etcd's log. */
  readonly common?: boolean;
  /** A healthy etcd logs it too. Unless the line is fatal, it counts only if etcd has not got past it. */
  readonly transient?: boolean;
}

const REPAIR =
  'Run `kube-el7-install readd-member` on another master: it replaces this member. If no other master is left, run it here: it shows which data can still be opened.';

/** Sources: the packages wal, snap, mvcc/backend, etcdserver, raft and embed of etcd 3.3 to 3.5, bbolt's db.go, page.go and freelist.go, and Go's runtime. */
export const CAUSES: readonly EtcdCause[] = [
  {
    pattern: /has been permanently removed from the cluster|member has been removed/,
    code: 'etcd-removed',
    message: 'it was removed from the cluster, and its data cannot be used there any more',
    fix: 'Run `kube-el7-install readd-member` on another master: it replaces this member.',
  },
  {
    pattern: /cannot be downgraded|invalid downgrade|lower than determined cluster version/,
    code: 'etcd-too-old',
    message: 'it is older than the etcd that wrote its data, and etcd cannot be downgraded',
    fix: 'Set the newer etcd again (ETCD_IMAGE in the variables file; the line shows both versions), and run again.',
  },
  {
    // etcdserver/corrupt.go: at its start, it compares its data with the other members. Either side may be the wrong one.
    pattern: /found data inconsistency with peers/,
    code: 'etcd-differs',
    message: "its data differs from another member's",
    fix: 'Run `kube-el7-install readd-member` on another master: it compares the data of all members, and replaces the one that differs from the majority.',
  },
  // These come before the causes for damaged data, because a flag's name may contain their words.
  {
    // etcd 3.4 and later (pkg/flags/flag.go, verifyEnv).
    pattern: /conflicting environment variable/,
    code: 'etcd-flag',
    common: true,
    message: 'its image sets a variable that contradicts a flag in its manifest',
    fix: 'Set ETCD_IMAGE to an image that sets no ETCD_ variables (Env in its configuration), and run again.',
  },
  {
    pattern: /flag provided but not defined|invalid value .* for flag|error verifying flags/,
    code: 'etcd-flag',
    common: true,
    message: 'its manifest has a flag that it does not know',
    fix: 'The image contains another version of etcd than its tag says. Compare `etcd --version` in the image with the tag.',
  },
  // This comes before the causes for damaged data, because etcd first says that it cannot open its data, and only then why.
  {
    pattern:
      /file already locked|failed to open database: (?:bolt: )?timeout|is flocked by another|holds the file lock|waiting for the lock|database file is locked/,
    code: 'etcd-locked',
    // etcd says so for any database that takes ten seconds to open (etcdserver/backend.go).
    transient: true,
    message: 'another etcd process is using its data',
    fix: 'Check `ps -C etcd -o pid,args` and `fuser -v /var/lib/etcd/member/snap/db` (from the package psmisc), and stop the wrong one.',
  },
  {
    // etcd reads these files for each connection (client/pkg/transport/listener.go). Without them it keeps running, but refuses all connections.
    pattern: /open \S*\/(?:server|peer)\.(?:crt|key): no such file/,
    code: 'etcd-certificate',
    message: 'it cannot read its own certificates',
    fix: 'On its host, check `ls /etc/kubernetes/pki/etcd`. If the files are there, the directory was deleted and created again while etcd ran. Run `pkill -x etcd`: the kubelet starts it again, and it sees them.',
  },
  {
    pattern: /cannot allocate memory|out of memory/i,
    code: 'etcd-no-memory',
    common: true,
    message: 'it cannot allocate memory or address space for its database',
    fix: 'Check `free -m`, and the memory limits of its pod and of this host (`ulimit -v`, vm.overcommit_memory). Once fixed, it starts by itself.',
  },
  {
    pattern: /too many open files|newosproc|failed to create new OS thread|pthread_create failed/,
    code: 'etcd-limits',
    common: true,
    message: 'it has reached its limit of open files or threads',
    fix: 'Raise LimitNOFILE and TasksMax in the unit of the container runtime, or fs.file-max and kernel.pid_max of this host. Its data is not damaged: it then starts by itself.',
  },
  {
    pattern: /no space left on device|disk quota exceeded/i,
    code: 'etcd-disk-full',
    common: true,
    message: 'the disk of its data is full',
    fix: 'Check `df -h /var/lib/etcd` and `df -i /var/lib/etcd`, and free space. Then it starts by itself.',
  },
  {
    pattern:
      /input\/output error|read-only file system|structure needs cleaning|no locks available|stale (?:NFS )?file handle|transport endpoint is not connected|no such device/i,
    code: 'etcd-disk-broken',
    common: true,
    message: 'the disk of its data fails, or accepts no writes',
    fix: 'Check `dmesg` and `findmnt -T /var/lib/etcd`. Repair the file system, or replace the disk, before you try anything else.',
  },
  {
    pattern:
      /permission denied|operation not permitted|cannot (?:access|write to) (?:data|member|WAL) directory/,
    code: 'etcd-no-permission',
    common: true,
    message: 'it has no permission to read or write its data',
    fix: 'Check `ls -lZ /var/lib/etcd /etc/kubernetes/pki/etcd`: root must own both, and SELinux must allow access by a container.',
  },
  {
    pattern: /: (?:not|is) a directory/,
    code: 'etcd-place-taken',
    common: true,
    message: 'there is a file instead of a data directory, or vice versa',
    fix: 'Check `ls -la /var/lib/etcd /var/lib/etcd/member`: the line names it. Move it elsewhere.',
  },
  {
    // "resource busy" means that the WAL has its own disk, which is not mounted (etcd-manifests.ts).
    // A running etcd lists its directories every 30 s, and exits if they are gone (etcdserver/server.go, purgeFile).
    pattern: /has already been bootstrapped|create WAL.*resource busy|failed to purge .*no such file/i,
    code: 'etcd-data-gone',
    message: 'it is a member of the cluster, but its own data is gone',
    fix: 'Restore its disk if possible. Otherwise, run `kube-el7-install readd-member` on another master. For a new cluster: move an old /var/lib/etcd elsewhere on every master, and run again.',
  },
  {
    pattern: /snapshot file doesn't exist|failed to find database snapshot file|of the backend is missing/,
    code: 'etcd-database-missing',
    message: 'its database is missing, or is older than its log',
    fix: REPAIR,
    damaged: true,
  },
  {
    pattern:
      /(?:tocommit|applied|after)\(\d+\) is out of range|slice\[\d+,\d+\) out of bound|conflict with committed entry|missing log entry \[|index of committed entry\[|unexpected committed entry index/,
    code: 'etcd-log-shortened',
    message: 'its log has lost committed entries',
    fix: REPAIR,
    damaged: true,
  },
  {
    pattern:
      /wal(?:pb)?: (?:crc mismatch|max entry size|slice bounds|conflicting metadata|file not found|snapshot mismatch)|unexpected block type|(?:read|open) wal error|WAL error \(|failed to (?:open|read|repair) WAL|\[wal\] max entry size|state\.commit \d+ is out of range|cannot use none as id/i,
    code: 'etcd-log-damaged',
    message: 'its log is damaged',
    fix: REPAIR,
    damaged: true,
  },
  {
    pattern:
      /proto: (?:Record|HardState|Entry|Snapshot|Metadata)\b|proto: (?:wrong wireType|illegal tag|integer overflow|illegal wireType)|makeslice.*, in wal$|slice bounds out of range(?!.*, in (?:bb?olt|mvcc|backend)$)/i,
    code: 'etcd-log-damaged',
    common: true,
    message: 'its log is damaged',
    fix: REPAIR,
    damaged: true,
  },
  {
    pattern:
      /freepages|unexpected fault address|SIGBUS|invalid database|invalid page|invalid type: unknown|identifies as|already freed|free a double|freelist|meta0 error|file size too small|page \d+: |assertion failed|cannot open database|failed to open database|unmarshal (?:event|mvccpb|member|lease)|file corruption|range cannot find rev|revision .* is not found|find revision pair|keyindex|smaller revision|non-empty generations|tombstone an existing key|restore (?:mvcc store|KV error)|out of range.*, in (?:bb?olt|mvcc|backend)$/i,
    code: 'etcd-database-damaged',
    common: true,
    message: 'its database is damaged',
    fix: REPAIR,
    damaged: true,
  },
  {
    pattern:
      /recovering backend|failed to recover v3 backend|recovered store from snapshot error|\bsnap: |snappb/,
    code: 'etcd-snapshot-damaged',
    message: "its snapshot of raft's state is damaged",
    fix: REPAIR,
    damaged: true,
  },
  {
    pattern: /cluster ID mismatch/i,
    code: 'etcd-other-cluster',
    // Both members log this error, whichever of them has the wrong data.
    message: 'it and another member have the data of different clusters',
    fix: 'To keep the cluster, run `kube-el7-install readd-member` on one of its masters: it finds the member with the wrong data. For a new cluster: move /var/lib/etcd elsewhere on the host whose data is not needed any more, and run again.',
  },
  {
    pattern: /cannot fetch cluster info|could not retrieve cluster information/,
    code: 'etcd-no-company',
    message: 'it has no data yet, and no other member answers',
    fix: 'Check that the other masters run, and that port 2380 is open between them.',
  },
  {
    pattern:
      /error validating peerURLs|--initial-cluster (?:has|must include) |unmatched member|member count is unequal|couldn't find local name|incompatible with current running cluster|failed to find local ID/,
    code: 'etcd-not-a-member',
    message: 'the cluster has no member with its name and address',
    fix: 'Run `kube-el7-install readd-member` on another master: it shows the difference.',
  },
  {
    pattern: /address already in use/,
    code: 'etcd-port-taken',
    common: true,
    message: 'one of its ports is in use by another program',
    fix: 'Check `ss -ltnp` for 2379, 2380 and 2381, and stop that program.',
  },
  {
    pattern: /cannot assign requested address/,
    code: 'etcd-address-gone',
    common: true,
    message: 'this host does not have the address that it is to listen on',
    fix: 'Check `ip address`: restore the address that its manifest has.',
  },
  {
    pattern:
      /x509: |remote error: tls|tls: |bad certificate|private key does not match|failed to find any PEM|\.(?:crt|key|pem): no such file/,
    code: 'etcd-certificate',
    common: true,
    message: 'a certificate is missing, has expired, or is the wrong one',
    fix: 'The line shows which one. Check `openssl x509 -noout -text -in /etc/kubernetes/pki/etcd/server.crt` and the clocks of the masters.',
  },
];

/**
 * The cause if a request to a running etcd failed for this reason. etcd reads its certificate for each connection (transport/listener.go),
 * and Go answers with this alert if that fails (crypto/tls, handshake_server.go).
 */
export function handshakeCause(hostname: string, reason = '') {
  const [line] = /tlsv1 alert internal error/.exec(reason) ?? [];
  if (line === undefined) return undefined;
  return {
    code: 'etcd-certificate',
    message: 'it cannot load its certificate',
    fix: `Check the certificates and keys in /etc/kubernetes/pki/etcd on ${hostname}. If a directory was deleted and restored, running containers still see the deleted one: reboot ${hostname}, while the other masters run.`,
    damaged: false,
    line,
  };
}
