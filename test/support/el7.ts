import type { Command } from '../../source/engine/host';

/**
 * Verbs and flags that EL7's version of a program does not have, though that of the machine which runs the tests may: systemd 219, util-linux 2.23.2,
 * coreutils 8.22, iproute 4.11, iptables 1.4.21, tar 1.26, curl 7.29, openssl 1.0.2k, OpenSSH 7.4, docker 1.13.1, yum 3.4.3.
 */
const NEWER: Readonly<Record<string, string>> = {
  systemctl: '--(?:value|wait|timestamp\\S*|with-dependencies|marked)|revert|clean|try-reload-or-restart',
  journalctl: '-g|--(?:grep|output-fields|no-hostname|facility|namespace|sync|rotate)\\S*',
  'systemd-run': '--(?:wait|pipe|pty)',
  timedatectl: 'show|timesync-status',
  '(?:lsblk|findmnt)': '-J|--(?:json|real|verify|tree|merge)',
  flock: '-F|--(?:no-fork|verbose)',
  setsid: '-w|--wait',
  nsenter: '-a|-C|--(?:all|cgroup)\\S*',
  sync: '-d|-f|--(?:data|file-system)',
  dd: 'status=progress',
  env: '-C|-S|--(?:chdir|split-string)\\S*',
  '(?:cut|head|tail)': '-z|--zero-terminated',
  'sha(?:1|256|512)sum': '-z|--(?:zero|ignore-missing)',
  '(?:ip|tc|bridge)': '(?:-j|-json)(?= (?!ACCEPT|DROP))',
  ss: '-j|--json',
  'ip6?tables': '(?:-w|--wait)[ =]\\d+',
  tar: '--(?:sort|one-top-level|skip-old-files|zstd)\\S*',
  curl: '--(?:connect-to|unix-socket|retry-connrefused|retry-all-errors|fail-with-body|parallel|json|tls-max|tlsv1\\.3)',
  openssl: '-(?:ext|addext|noenc|pbkdf2|tls1_3)',
  ssh: '(?:StrictHostKeyChecking=accept-new|(?:PubkeyAcceptedAlgorithms|SetEnv|RemoteCommand)=\\S*)',
  docker: 'pull (?:-q|--quiet)|--(?:mount|platform|workdir|pull|gpus)\\S*|buildx|context',
  yum: '--(?:allowerasing|best|nobest|repo|repoid|refresh|destdir)\\S*',
};

const USED = Object.entries(NEWER).map(
  ([program, newer]) => new RegExp(`(?<![\\w.-])${program} (?:[^\\n;|&]*? )?(?:${newer})(?![\\w-])`),
);

/** The part of a command or script that EL7's programs do not accept; undefined if there is none. */
export function newerThanEl7(text: string): string | undefined {
  return USED.map(pattern => pattern.exec(text)?.[0].trim()).find(found => found !== undefined);
}

/** What a program prints on EL7 in addition to a scripted answer. */
export function headingOnEl7({ file, args }: Command, answer: string): string {
  if (file !== 'journalctl' || args.includes('--quiet')) return '';
  return answer === ''
    ? '-- No entries --\n'
    : '-- Logs begin at Mon 2020-12-21 05:00:01 UTC, end at Mon 2020-12-21 05:29:44 UTC. --\n';
}

/** Up to EL7.3, curl offers only TLS 1.0 unless it is told otherwise, and etcd refuses that (kubespray#1295). */
export const CURL_WITH_OLD_TLS = [
  /^(?![^]*--tlsv1\.2)[^]*\bcurl .*--cert /,
  { code: 35, stderr: 'curl: (35) Peer reports incompatible or unsupported protocol version.\n' },
] as const;

/** What the installer's units consist of. systemd 219 ignores settings that it does not know: look a new one up in its load-fragment-gperf.gperf.m4. */
const SETTINGS =
  /^(?:Description|Documentation|After|Wants|Condition\w+|Type|Environment(?:File)?|Exec(?:Start|StartPre|StopPost)|KillMode|Limit[A-Z]+|UMask|Nice|IOSchedulingClass|(?:CPU|Memory)Accounting|Restart(?:Sec)?|StartLimitInterval|TimeoutStartSec|OnCalendar|OnUnitActiveSec|Persistent|PathChanged|ListenStream|WantedBy)=/;

/** The settings in a unit or its drop-in that are not known to work with EL7's systemd. */
export function unknownSettings(unit: string): readonly string[] {
  return unit.split('\n').filter(line => /^[A-Z]\w+=/.test(line) && !SETTINGS.test(line));
}
