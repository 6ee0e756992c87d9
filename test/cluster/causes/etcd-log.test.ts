import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { etcdCause, etcdLogCause } from '../../../source/cluster/causes/etcd-log';

/** The log of a real etcd, including stack traces. */
function logOf(name: string): string {
  return readFileSync(join(__dirname, '../../fixtures/etcd-logs', `${name}.log`), 'utf8');
}

/** Logged every 30 s by a healthy etcd with more than five log files. */
const IN_USE = '{"level":"warn","msg":"failed to lock file","error":"fileutil: file already locked"}';
/** Logged after ten seconds, whether the database is locked or only large. */
const SLOW = [
  '2026-11-30 12:57:50.47 W | etcdserver: another etcd process is using "/x/db" and holds the file lock, or loading backend file is taking >10 seconds',
  '2026-11-30 12:57:50.47 W | etcdserver: waiting for it to exit before starting...',
].join('\n');

describe('the cause of an etcd failure', () => {
  it.each([
    ['nosnap-3.4', 'etcd-database-missing', /snapshot file doesn't exist/],
    ['walzero-3.4', 'etcd-log-damaged', /^etcdmain: walpb: crc mismatch$/],
    ['walcrc-3.5', 'etcd-log-damaged', /^discovery failed: walpb: crc mismatch$/],
    ['zero-3.4', 'etcd-database-damaged', /freepages: failed to get all reachable pages/],
    ['zero-3.5', 'etcd-database-damaged', /Page expected to be/],
    ['cut-3.3', 'etcd-database-damaged', /^(?:fatal error: fault|unexpected fault address 0x\w+)$/],
    ['cut-3.4', 'etcd-database-damaged', /^(?:fatal error: fault|unexpected fault address 0x\w+)$/],
    [
      'invalid-3.5',
      'etcd-database-damaged',
      /^failed to open database: invalid database: |^panic: failed to open database/,
    ],
    ['memory-3.4', 'etcd-no-memory', /cannot allocate memory/],
    ['memory-3.5', 'etcd-no-memory', /cannot allocate memory/],
    ['newer-3.3', 'etcd-too-old', /3\.3\.25 is lower than determined cluster version: 3\.5/],
    ['newer-3.4', 'etcd-too-old', /3\.4\.23 is lower/],
    ['alone-3.5', 'etcd-no-company', /cannot fetch cluster info from peer urls/],
    ['address-3.4', 'etcd-address-gone', /cannot assign requested address/],
    ['flag-3.3', 'etcd-flag', /nonsense-flag/],
  ])('is read from the log %s', (name, code, line) => {
    const cause = etcdLogCause(logOf(name));
    expect(cause?.code).toBe(code);
    expect(cause?.line).toMatch(line);
    expect(cause?.fix).not.toBe('');
    expect(cause?.line.length).toBeLessThanOrEqual(201);
  });

  it.each([
    [
      'I | etcdserver: x\n2026-11-30 12:57:50.47 C | etcdserver: read wal error (wal: crc mismatch) and cannot be repaired',
      'etcd-log-damaged',
      true,
    ],
    ['2026-11-30 12:57:50.47 C | etcdmain: wal: max entry size limit exceeded', 'etcd-log-damaged', true],
    // Another etcd has it open: nothing is damaged.
    [
      '{"level":"fatal","msg":"failed to open WAL","error":"fileutil: file already locked"}',
      'etcd-locked',
      false,
    ],
    ['panic: failed to open database: timeout', 'etcd-locked', false],
    ['panic: failed to open database: no locks available', 'etcd-disk-broken', false],
    ['panic: failed to open database: open /x/db: too many open files', 'etcd-limits', false],
    [
      '{"level":"fatal","msg":"failed to open WAL","error":"open /x/0.wal: stale NFS file handle"}',
      'etcd-disk-broken',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 C | pkg/flags: conflicting environment variable "ETCD_DATA_DIR" is shadowed by corresponding command-line flag (either unset environment variable or disable flag)',
      'etcd-flag',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdmain: --initial-cluster must include a=b given --initial-advertise-peer-urls=c',
      'etcd-not-a-member',
      false,
    ],
    [
      'panic: tocommit(9) is out of range [lastIndex(3)]. Was the raft log corrupted, truncated, or lost?',
      'etcd-log-shortened',
      true,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdmain: member 8e9e05c52164694d has already been bootstrapped',
      'etcd-data-gone',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdserver: create wal error: unlinkat /var/lib/etcd/member/wal: device or resource busy',
      'etcd-data-gone',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 E | rafthttp: request cluster ID mismatch (got a want b)',
      'etcd-other-cluster',
      false,
    ],
    [
      '{"level":"warn","ts":"x","msg":"request sent was ignored by remote peer due to cluster ID mismatch"}',
      'etcd-other-cluster',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdserver: create wal error: mkdir /x: no space left on device',
      'etcd-disk-full',
      false,
    ],
    [
      '{"level":"fatal","msg":"failed to save Raft hard state and entries","error":"write /x: no space left on device"}',
      'etcd-disk-full',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdmain: cannot access data directory: open /var/lib/etcd/.touch: permission denied',
      'etcd-no-permission',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdmain: cannot write to WAL directory: open /x: read-only file system',
      'etcd-disk-broken',
      false,
    ],
    [
      '{"level":"info","msg":"db file is flocked by another process, or taking too long"}',
      'etcd-locked',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 W | etcdserver: another etcd process is using "/x/db" and holds the file lock, or loading',
      'etcd-locked',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdmain: open /etc/kubernetes/pki/etcd/server.crt: no such file or directory',
      'etcd-certificate',
      false,
    ],
    [
      '{"level":"warn","msg":"rejected connection on peer endpoint","error":"open /etc/kubernetes/pki/etcd/peer.crt: no such file or directory"}',
      'etcd-certificate',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdmain: tls: private key does not match public key',
      'etcd-certificate',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdmain: listen tcp 10.0.0.1:2380: bind: address already in use',
      'etcd-port-taken',
      false,
    ],
    [
      '2026-11-30 12:57:50.47 E | rafthttp: the member has been permanently removed from the cluster',
      'etcd-removed',
      false,
    ],
    [
      '2019-05-03 17:38:55.423352 [pkg_logger.go:134] C | etcdmain: open /x/server.crt: permission denied',
      'etcd-no-permission',
      false,
    ],
    [
      '{"level":"panic","msg":"applied(9) is out of range [prevApplied(12), committed(11)]"}',
      'etcd-log-shortened',
      true,
    ],
    ['panic: cannot use none as id', 'etcd-log-damaged', true],
    ['fatal error: runtime: out of memory', 'etcd-no-memory', false],
    ['panic: page 7 already freed', 'etcd-database-damaged', true],
    [
      'panic: cannot unmarshal event: proto: KeyValue: wiretype end group for non-group',
      'etcd-database-damaged',
      true,
    ],
    [
      '2026-11-30 12:57:50.47 C | mvcc: store.keyindex: put with unexpected smaller revision [{651 0} / {651 0}]',
      'etcd-database-damaged',
      true,
    ],
    [
      '{"level":"panic","msg":"\'put\' with an unexpected smaller revision","given-revision-main":651}',
      'etcd-database-damaged',
      true,
    ],
    ['{"level":"fatal","msg":"range failed to find revision pair"}', 'etcd-database-damaged', true],
    [
      '2026-11-30 12:57:50.47 C | raft: entry 7 conflict with committed entry [committed(9)]',
      'etcd-log-shortened',
      true,
    ],
    [
      '2026-11-30 12:57:50.47 C | etcdserver/membership: failed to find local ID 8cb42a2d43d5e276 in cluster 1d87',
      'etcd-not-a-member',
      false,
    ],
    [SLOW, 'etcd-locked', false],
    [
      `${IN_USE}\n2026-11-30 12:58:20.47 C | etcdserver: failed to purge snap file open /x/snap: no such file or directory`,
      'etcd-data-gone',
      false,
    ],
    [`${SLOW}\npanic: something that nobody knows yet`, 'etcd-ended', false],
    ['panic: something that nobody knows yet', 'etcd-ended', false],
  ])('is recognized from %s', (log, code, damaged) => {
    expect(etcdLogCause(log)).toMatchObject({ code, damaged });
  });

  it.each([
    [
      'index out of range',
      'github.com/coreos/etcd/cmd/vendor/github.com/coreos/bbolt.(*Bucket).pageNode(0xc4, 0xcd)',
      'etcd-database-damaged',
    ],
    [
      'slice bounds out of range [:3] with capacity 2',
      'go.etcd.io/bbolt.(*freelist).read(0xc0, 0x7f)',
      'etcd-database-damaged',
    ],
    [
      'slice bounds out of range [:3] with capacity 2',
      'go.etcd.io/etcd/server/v3/wal.(*decoder).decodeRecord(0xc0)',
      'etcd-log-damaged',
    ],
    ['makeslice: len out of range', 'go.etcd.io/etcd/wal.(*decoder).decodeRecord(0xc0)', 'etcd-log-damaged'],
    ['index out of range', 'go.etcd.io/etcd/embed.(*Etcd).serve(0xc0)', 'etcd-ended'],
  ])('is recognized from the stack frame of a Go runtime error: %s in %s', (error, frame, code) => {
    const trace = [
      '',
      'goroutine 1 [running]:',
      'encoding/binary.bigEndian.Uint64(...)',
      '\t/go/x.go:5',
      frame,
    ];
    expect(etcdLogCause([`panic: runtime error: ${error}`, ...trace].join('\n'))?.code).toBe(code);
  });

  it.each([
    [
      "docker's own file",
      (line: string) => JSON.stringify({ log: `${line}\n`, stream: 'stderr', time: 'x' }),
    ],
    ["the kubelet's", (line: string) => `2026-11-30T12:57:50.471298Z stderr F ${line}`],
    ['with the time in front', (line: string) => `2026-11-30T12:57:50.471298Z ${line}`],
    ['with a name in front', (line: string) => `etcd-1  | ${line}`],
    ['in colours', (line: string) => `\u001b[31m${line}\u001b[0m`],
  ])('is found in each log format: %s', (_, wrap) => {
    for (const name of ['walzero-3.4', 'walcrc-3.5', 'zero-3.4']) {
      const whole = logOf(name);
      expect(etcdLogCause(whole.split('\n').map(wrap).join('\n'))?.code).toBe(etcdLogCause(whole)?.code);
    }
  });

  it.each([
    '2026-11-30 12:57:50.47 I | etcdserver: start to snapshot (applied: 94, lastsnap: 63)',
    '2026-11-30 12:57:50.47 I | etcdserver: repaired WAL error (unexpected EOF)',
    '2026-11-30 12:57:50.47 W | snap: cannot rename broken snapshot file x.snap to x.snap.broken: crc mismatch',
    '{"level":"warn","msg":"failed to read a snap file","error":"snap: empty snapshot"}',
    IN_USE,
    `${SLOW}\n2026-11-30 12:58:02.11 I | etcdserver: recovered store from snapshot at index 10001`,
  ])('is not reported for a line that etcd recovers from: %s', line => {
    expect(etcdLogCause(line)).toBeUndefined();
  });

  it.each([
    ['cannot open database at /x/db (open /x/db: operation not permitted)', 'etcd-no-permission'],
    ['open wal error: open /x/wal: permission denied', 'etcd-no-permission'],
    ['cannot open database at /x/db (open /x/db: is a directory)', 'etcd-place-taken'],
  ])('is not reported as damage if the data is only inaccessible: %s', (message, code) => {
    expect(etcdLogCause(`2026-11-30 12:57:50.47 C | etcdserver: ${message}`)).toMatchObject({
      code,
      damaged: false,
    });
  });

  it('is not reported for a running etcd, or for a panic of another program', () => {
    expect(etcdLogCause('2026-11-30 12:57:50.47 I | embed: ready to serve client requests')).toBeUndefined();
    expect(
      etcdLogCause(
        '2026-11-30 12:57:50.47 I | embed: rejected connection (error "remote error: tls: bad certificate")',
      ),
    ).toBeUndefined();
    expect(etcdCause('panic: open /x: permission denied')).toBeUndefined();
  });

  it('stays the same wherever the stack trace after the line is cut off', () => {
    const lines = logOf('zero-3.4').split('\n');
    const at = lines.findIndex(line => line.includes('freepages: failed'));
    for (let end = at + 1; end < lines.length; end += 9)
      expect(etcdLogCause(lines.slice(0, end).join('\n'))?.code).toBe('etcd-database-damaged');
  });
});
