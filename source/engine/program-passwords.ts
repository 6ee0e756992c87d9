/** A word with letters and digits, which natural language does not have. */
export const NO_WORD = String.raw`(?=[^\s\d]*\d)(?=\S*[A-Za-z])[^\s"'/([:][^\s"']{5,}`;

/** Programs, and their short flags for a password. */
const FLAGS: readonly (readonly [programs: string, flags: string])[] = [
  ['sshpass|mysql[a-z]*|cqlsh|fence_\\w+|useradd|usermod|7za?|hammer|tower-cli|doveadm|pkcs11-tool', 'p'],
  ['(?:docker|podman|nerdctl|buildah|skopeo|helm|oc)["\',\\s][^\\n]{0,100}login', 'p'],
  ['ldap[a-z-]{1,20}|ipa-[a-z-]{1,20}|kadmin|dsconf|dsidm', 'w'],
  ['ldappasswd', '[as]'],
  ['slappasswd', 's'],
  ['ipa-(?:server|replica)-install', '[ap]'],
  ['ipmitool|zip|unzip|ssh-keygen', '[NP]'],
  ['sqlcmd|isql|osql|bcp|kdb5_util|check_ldap', 'P'],
  ['check_snmp', 'C'],
  ['snmp\\w{1,12}|trapsess', '[cAX]'],
  ['pk12util', '[WK]'],
  ['openssl', 'k'],
  ['redis-cli', 'a'],
];

/** A -p flag next to a -u flag, even if its value is a plain word. Excludes journalctl's priorities and systemd-run's properties. */
const BESIDE_USER = String.raw`\s-p(?:(?<=\s-u[ =]?[^\s"'-]\S{0,60}\s-p)|(?=[ =]\S{4,60}\s-u\s))(?=[ =]["']?(?!(?:emerg|alert|crit|warning|notice|info|debug)\b)[^\s"'=$/:.]{4,}(?:["'\s]|$))`;

/** What stands before a password in other commands, in statements of SQL, and in settings. */
const BEFORE: readonly string[] = [
  ...FLAGS.map(
    ([programs, flags]) => String.raw`["',\s]-${flags}(?<=\b(?:${programs})\b["',\s][^\n]{0,200})`,
  ),
  String.raw`\b(?:nsupdate|dig)\s[^\n]{0,200}?-y\s(?:[\w-]+:)?[\w.-]+:`,
  String.raw`\b(?:tacacs|radius)-server\s[^\n]{0,60}?\bkey\s(?:\d\s)?`,
  String.raw`\bconfigure\sset\s\w{0,40}secret\w{0,40}\s`,
  String.raw`\bnpm\sconfig\sset\s\S*(?:_auth\w*|_password)\s`,
  String.raw`\bsecret-set-value\s\S+\s`,
  String.raw`\betcdctl\s[^\n]{0,200}?\buser\sadd\s[^\s:]+:`,
  String.raw`\b(?:Unseal|Recovery) Key(?: \d+)?:\s`,
  String.raw`\bmc\salias\sset\s\S+\s\S+\s\S+\s`,
  String.raw`\b(?:(?:sqlplus|impdp|expdp|rman\starget)\s+|oracle:thin:)[\w.]+/`,
  String.raw`\bdb2\s[^\n]{0,100}?\suser\s\S+\susing\s`,
  String.raw`\bvault\s(?:login|(?:operator\s)?unseal)\s`,
  String.raw`\b(?:lftp|ncftp\w*)\s[^\n]{0,60}?-u\s+[^\s,]+,`,
  String.raw`\bsamba-tool\suser\s\w+\s\S+\s`,
  String.raw`\brabbitmqctl\s(?:add_user|change_password)\s\S+\s`,
  String.raw`\bredis-cli\b[^\n]{0,100}?["',\s](?:AUTH|auth)`,
  String.raw`\b(?:requirepass|masterauth|auth-pass\s\S+)\s`,
  String.raw`\b(?:identified|IDENTIFIED)(?:\s(?:with|WITH)\s\S+)?\s(?:by|BY)\s`,
  String.raw`\b(?:password|PASSWORD)\(`,
  String.raw`\s-[uU][ =]?[^\s"'-][^\n|]{0,60}?\s-[pP](?=[ =]["']?(?![\d.:]+/)${NO_WORD})`,
  BESIDE_USER,
  String.raw`\bhtpasswd(?:\s+-\w+)*\s+-\w*b\w*(?:\s+-\w+)*(?:\s+[^\s|;&>]+){1,2}\s(?!\s*[|;&>])`,
  String.raw`(?:-U\s*["']?|\buser(?:name)?=)[^\s%"']{1,100}%`,
  String.raw`\bcreds?\s+[\w.-]+:`,
  String.raw`\b(?:nmcli|mysqladmin)["',\s][^\n]{0,200}?["',\s]password`,
  String.raw`\bipmitool\s(?:[^\n]{0,200}?\s)?user\sset\spassword\s\d+\s`,
  String.raw`\b(?:wpa_passphrase|virsh\sset-user-password\s\S+)\s\S+\s`,
  String.raw`\bsmbclient["',\s][^\n]{0,100}?(?:\/\/|\\{2,8})[\w.-]+[/\\]+[\w.$-]+(?:["']?\s(?!a\d)|(?=["']\s*(?:,|a\d+=)\s*["'][^"'-]))`,
  String.raw`\bstats\sauth\s[^\s:]+:`,
  String.raw`\bcache_peer\s[^\n]{0,200}?\slogin=[^\s:]+:`,
  String.raw`(?<!<)<<<(?!<)`,
  String.raw`--from-literal[= ][\w.-]+=`,
];

/** A word after a flag, as in a shell (`-p X`, `-pX`, `-p="X Y"`), in a list (`"-p", "X"`) or in the audit log (`a1="-p" a2="X"`). */
const ITS_WORD = String.raw`(?:["']\s*(?:,|a\d+=)\s*["']|,\s+|\s*=?\s*\\?["']?))(?![-,])((?<=")[^"\n]+|(?<=')[^'\n]+|[^\s"']+)`;

/** A password that is recognized only by its position in a command. */
export const PASSWORD_OF_PROGRAM = new RegExp(`((?:${BEFORE.join('|')})${ITS_WORD}`, 'g');
