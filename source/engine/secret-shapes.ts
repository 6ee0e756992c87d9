import { NO_WORD, PASSWORD_OF_PROGRAM } from './program-passwords';
import { MASK } from './secret';

/** "Password" in the languages of operators. */
const PASSWORD =
  'pass(?:w[oö]r[dt](?:er)?|ord|wd|phrase|code|command)|kennwort|senha|contraseñ?a?|(?<![a-z])clave|wachtwoord|mot de passe|has[łl]o|heslo|parola|lozinka|şifre|jelszó|salasana|lösenord|adgangskode|kodeord|geslo|парол[ья]|κωδικός|密[码碼]|口令|パスワード|비밀번호';
/** Names that indicate a secret value, whatever it looks like: of flags, fields, variables and headers. */
const SECRET_NAME = new RegExp(
  String.raw`${PASSWORD}|pass(?![a-z])|pwd|pw(?![a-z])|psk(?![a-z])|passe(?![a-z])|pass(?:nt|lm)|mdp(?![a-z])|secret|token|credential|creds?(?![a-z])|api[-_.]?key|(?:access|account|admin|storage|private|shared|activation|licen[cs]e|signing|encryption|master|certificate|client|sas|routing|session|hmac|user)[-_.]?key|key[-_.]?data|(?<!public|host|[rd]sa|25519)_key(?![a-z])|auth(?:tok)?(?![a-z])|auth[-_.]?pass|authorization|bind[-_.]?pw|cookie|community|webhook|connection[-_.]?string|signature|jwt(?![a-z])|^(?:u0026)?sig$|(?<![a-z])(?:pin|[ht]?otp)(?:[-_.]?(?:code|value))?$`,
  'i',
);
/** Names that only refer to a secret: its path, name, duration or type. */
const ABOUT_SECRET =
  /(?:file|path|dir|directory|stdin|name|names|ttl|expiration|duration|mode|modes|type|kind|url|urls|issuer|audiences?|size|count|enabled?|controllers?|hash|hashes|usages?|refs?)$|^-*(?:enable|disable|use)[-_]|^(?:automount|enable)[A-Z]|authorization[-_.]?(?:mode|webhook)|authentication(?!.*(?:password|passwd|secret|token|key)$)|(?:reject|rotate|delete)[-_]|token-(?!secret|pass|value|key|r[ow]$|\d+$)|token_(?:ids?|endpoint|uri|header|length|timeout|expir\w+|lifetime|interval)$/i;

/** The same in the middle of a name, as in userPin. */
const SECRET_PART = /[a-z](?:Pin|PIN|Otp|OTP)(?:Code|Value)?$/;

/** Whether a flag, field or variable with this name has a secret value. */
export function isSecretName(name: string): boolean {
  return (SECRET_NAME.test(name) || SECRET_PART.test(name)) && !ABOUT_SECRET.test(name);
}

/** Receives a value that looks like a secret, and returns its replacement. */
type Replace = (value: string) => string;

/** What separates the words of a command in a list of JSON or YAML. */
const NEXT = String.raw`\\?["'],(?=\\?["'])|\n[ \t]*- `;
/** A value without quotes. It continues after a separator, unless another word, field or option follows. */
const BARE = String.raw`(?:[^\s"',;}&)\]\\]|[,;}&)\]](?=[A-Za-z_-]*[^\sA-Za-z"',;}&)\]\\=:_.-][^\s"',;}&)\]\\=:]*(?:[\s"',;}&)\]\\]|$)))+`;
/** A value in quotes; the end of one that a program has cut off is missing. */
const QUOTED = String.raw`\\+"(?:(?!\\+").)*(?:\\+"|$)|"(?:[^"\\\n]|\\.)*(?:"|$)|'[^'\n]*(?:'|$)`;
/** Between an error about a secret and its reason: "failed to fetch anonymous token: unexpected status". */
const REASON = String.raw`(?<=\b(?:fail\w*|error|unable|cannot|could ?n[o']t)\s[^\n:=,"]{0,80}(?:tokens?|secrets?|credentials?)): (?:[A-Za-z/]+|x509):?(?=\s|$)`;
const SEPARATOR = '[:=：]';
const NAMED = new RegExp(
  String.raw`([A-Za-z0-9_.-]{0,60}(?:pass|pwd?|psk|${PASSWORD}|mdp|secret|token|cred|key|auth|cookie|community|webhook|connection|sig|pin|otp)[A-Za-z0-9_.-]{0,40})(?!${REASON})((?:\\*["']\]?)?[ \t]{0,4}(?::=|=>|->|::(?=[ \t])|${SEPARATOR}|%(?:25)*3[AD])[ \t]{0,4}(?:u(?=["']))?)(${QUOTED}|${BARE})`,
  'gi',
);
/**
 * A name and its value in two fields: variables of containers in JSON, in YAML, in XML, and as the kubelet logs them with a container that does not start
 * (`EnvVar{Name:X,Value:Y Z,ValueFrom:nil,}`).
 */
const IN_TWO_FIELDS = new RegExp(
  String.raw`(?<=\b(?:name|key)\\{0,15}["']?[ \t]{0,4}[:=][ \t]{0,4}\\{0,15}["']?|\s-n[ \t]{1,4})([\w.-]{1,100})(["']>|\\*["']?(?:\s*,\s*|\s+)(?:\\*["']?value\\*["']?[ \t]*[:=][ \t]*|-v[ \t]+))(${QUOTED}|[^\n"']{1,4096}?(?=,ValueFrom:|,\}|<\/)|[^\s"',;}&)\]\\]+)`,
  'gi',
);
/** The same with the value first, in JSON and in a list of YAML. */
const VALUE_FIRST =
  /(\{\s*\\*"value\\*": ?\\*"|- value: ["']?)((?:(?!"\s*[,}]).){1,1000}?)(?=\\{0,15}["']?[,\n]\s*\\*"?name\\*"?: ?\\*["']?([\w.-]+))/g;
/** The same as the kubelet prints it with blanks, and settings of iSCSI for iscsiadm and in the kubelet's log (kubernetes#81130). */
const SETTING = new RegExp(
  String.raw`(?<=\bName:|\s(?:-n|--name)[ \t]{1,4}|\bkey \\{0,15}")([\w.-]{1,100})([, ]Value:|\\*["']?\s+(?:-v|--value|with value)[ \t]+)(${QUOTED}|(?:(?!Name:).){1,1000}?(?=[, ]ValueFrom:)|[^\s"',;}&)\]\\]+)`,
  'g',
);
/** A quote in a URL, in HTML, and in the log of nginx. */
const QUOTE = String.raw`(?:%22|&quot;|\\x22)`;
const IN_ESCAPED_QUOTES = new RegExp(
  String.raw`(?<![\w.-])([\w.-]{1,100})(${QUOTE} ?(?:[:=]|%3[AD])(?: |\+|%20)?${QUOTE}?|[:=] ?${QUOTE})((?:%5C%22|(?!${QUOTE}).)+)`,
  'g',
);
/** A value with an apostrophe, as a shell traces it: 'a'\''b'. */
const TRACED = /((?<![\w.-])([\w.-]{1,100})=')((?:[^'\n]*'\\'')+[^'\n]*)/g;
/** A variable and its value in the same quotes, as in a unit of systemd: Environment="DB_PASSWORD=a b". */
const QUOTED_TOGETHER = /((\\{0,15}["'])(-{0,2}[A-Za-z_][\w.-]*)=)((?:(?!\2)(?:\\.|[^\n\\]))+)(?=\2)/g;
/** Several values: a list in JSON, TOML, YAML or Go, or the lines of a YAML block. */
const LIST =
  /((?<![\w.-])([\w.-]{1,60})\\*["']?[ \t]*[:=][ \t]*\[(?:\]string\{)?)(?!secret\]|hidden\])([^[\]{}\n]+)(?=[\]}])/g;
const LINES_BELOW =
  /^(([ \t]*)(?:- )?["']?([A-Za-z][\w.-]*)["']?:[ \t]*(?:[|>][+-]?\d?[ \t]*\n(?=\2[ \t])|\n(?=[ \t]*- (?![^\n]*:(?:\s|$)))))((?:\2(?:[ \t]+|- )[^\n]+(?:\n|$))+)/gm;
const ITEM = new RegExp(String.raw`${QUOTED}|[^\s,"'\\]+`, 'g');
const LINE = /^([ \t]*(?:- )?)(\S[^\n]*)/gm;
/** The format of YAML and INI files: a name at the start of a line, followed by its value. */
const WHOLE_LINE =
  /^([ \t]*(?:- )?([A-Za-z][A-Za-z0-9_.-]{1,60})[ \t]*[:=][ \t]+)([^\s"'{[|>&*!#][^\n]*\S)[ \t]*$/gm;
const FLAG_AND_VALUE = new RegExp(
  String.raw`((?<![\w./-])--?[A-Za-z0-9_.-]{0,60}(?:pass|pwd?|psk|secret|token|cred|key|auth|cookie|pin|otp)[A-Za-z0-9_.-]{0,60}|\bauth_pass)((?:\\?["'])?,?[ \t]+|${NEXT})(?!\\?["']?-|[:=]\s)(${QUOTED}|(?:[^\s"',}\\]|[,}](?=[^\s"',]))+)`,
  'gi',
);
/** Words of a sentence about a flag, in the place of its value. */
const PROSE =
  /^(?:[A-Z_]{2,}|<.*>|\[.*|a|an|and|are|as|at|by|can|cannot|do|does|file|flag|flags|for|from|given|has|have|if|in|is|it|may|must|names|needs|nor|not|of|on|only|or|that|the|to|was|were|which|will|with|without)[.,;:]?$/;
const HEADER =
  /(\b(?:(?:proxy-)?authorization|(?:set-)?cookie|x-[a-z0-9-]{0,60}(?:token|key|auth|secret|art-api)[a-z0-9-]{0,60})\\?["']?[ \t]{0,4}:[ \t]{0,4}(?:\[\]string\{)?\\?["']?)([^\r\n"'\\]{3,})/gi;
/** Its flags, also as in a .curlrc: `user = "bob:hunter2"`. */
const USER_OF_CURL =
  /((?:^|[\s"'])(?:(?:-[a-zA-Z]{0,5}u|--user|--proxy-user|-U|(?:proxy-)?user(?=\s*[=:]))(?:[ \t]{0,4}[=:]?[ \t]{0,4}|\\?["'],[ \t]?|\n[ \t]*- )\\?["']?(?!system:|\d+:\d|\):\$\(id )[^\s:"'\\]{1,100}|(?:-E|--(?:proxy-)?cert)[= ]\\?["']?[^\s:"'\\]+\.\w{2,5}):)([^\s"'\\]+)/gm;
/** The same for etcdctl, in its environment. */
const USER_OF_ETCDCTL = /(\bETCDCTL_USER(?:=|[, ]Value:)["']?[^\s:,]+:)([^\s"']+?)(?=,ValueFrom:|[\s"']|$)/g;
/** An entry of a .netrc. */
const NETRC = /(\b(?:machine\s+\S+|default)\s+(?:(?:login|account)\s+\S+\s+)*password\s+)(\S+)/g;
/** A command as a block list of YAML, with one word on each line. */
const WORD_LIST = /(?:^[ \t]*(?:- )+[^\n]+(?:\n|$)){2,}/gm;
const LISTED_WORD = /^([ \t]*(?:- )+(["']?))(.*)\2$/gm;
/** The input of chpasswd in a script, and its list in cloud-init's settings: "root:hunter2" on each line, or in a string. */
const CHPASSWD =
  /\bchpasswd\b[^\n]*(?:\n[ \t]*(?:(?:expire|list):[^\n]*|(?:- )?["']?[\w.$-]+:\S[^\n]*)(?=\n|$))*/g;
const USER_LINE = /((?:^[ \t]*(?:- )?|["']|\\n)[\w.$-]+:)([^\s"'\\][^\n"'\\]*)/gm;
/**
 * Secrets that are recognized only by their position, in the settings of SNMP, IPsec, time servers, RADIUS, iSCSI and routers:
 * snmpd.conf(5), ipsec.secrets(5), chrony.keys and ntp.keys(5), targets.conf(5), rsyslog's ommysql, FRR.
 */
const BY_PLACE =
  /(^[ \t]*\d{1,5}[ \t]+(?:M|MD5|SHA\d*)[ \t]+(?=[^\s/]\S+[ \t]*$)|(?:^|[\s"'])(?:(?:ro|rw)community6?[ \t]+|com2sec6?[ \t]+(?:-Cn[ \t]+\S+[ \t]+)?\S+[ \t]+\S+[ \t]+|(?:trap2?|inform)sink[ \t]+\S+[ \t]+|authcommunity[ \t]+\S+[ \t]+|(?:incoming|outgoing)user[ \t]+\S+[ \t]+)|^[ \t]*(?:neighbor|username|user|enable|ip ospf)[ \t](?:[^\n]{0,60}[ \t])?(?:(?:insecure-)?password|secret|authentication-key|md5)[ \t]+(?:\d[ \t]+)?(?=\S+[ \t]*$)|[ \t](?:MD5|SHA[\d-]*|DES|AES[\d-]*)[ \t]+(?<=\bcreateUser[ \t][^\n]{0,200})|[ \t](?=0x)(?<=\busmUser[ \t][^\n]{0,200})|:[ \t]?(?:PSK|XAUTH|EAP|NTLM)[ \t]+|:[ \t]?RSA[ \t]+\S+[ \t]+(?=")|\bsecret[ \t]+(?="[^"\n]+"[ \t]*;)|:ommysql:(?:[^\s,]+,){3})("[^"\n]+"|[^\s"]+)/gm;
/** In mount's options: it ends at a comma, before a path, or with the line. The kubelet prints it without quotes. */
const MOUNT_OPTION =
  /(\bmount\b[^\n]{0,300}?[\s,"']pass(?:wo?r?d)?2?=)([^\s,"'][^,"'\n]*?)(?=[,"']|(?<!\s)(?:\s+(?:\/|\\\\)|\s*$))/gm;
/** What a script of expect types: send "hunter2\r". */
const TYPED = /(\bsend[ \t]+(?:--[ \t]+)?\\*["'])(?!\$)((?:[^"'\n\\]|\\+[^"'\n\\rn])+)(?=\\+[rn])/g;
const READS_PASSWORD = String.raw`--password-stdin|--stdin|--passphrase-fd|\b(?:smb|sasl)?passwd2?|\bsudo -S|\bkinit|\brealm join|\bcryptsetup|\bmount\.davfs`;
const FILE_OF_PASSWORDS = String.raw`>+\s*\S*(?:passwd|pgpass|[-./]secrets)`;
/** What is piped to a program that reads a password, or written to a file of passwords. */
const PIPED = new RegExp(
  String.raw`(\b(?:echo|printf)\s+(?:-\w+\s+|["']?%s(?:\\n)?["']?\s+)*)("[^"\n]*"|'[^'\n]*'|[^\s|>"'][^|>;&"'\n]{0,300}?)(?=\s*(?:\|[^\n|]{0,100}?(?:\bchpasswd|${READS_PASSWORD})|${FILE_OF_PASSWORDS})\b)`,
  'g',
);
/** The same in a here-document. */
const HERE_DOCUMENT = new RegExp(
  String.raw`((?:${READS_PASSWORD}|${FILE_OF_PASSWORDS})\b[^\n]{0,300}?<<-?[ \t]*\\?["']?(\w+)[^\n]*\n)([^]*?)(?=\n[ \t]*\2(?:\n|$))`,
  'g',
);
/** A flag or an environment variable: its value ends with the shell's word, whatever signs it has. */
const SHELL_WORD =
  /((?<![\w.-])(--?[A-Za-z][\w.-]*|[A-Z][A-Z0-9_]{2,})=)((?:[^\s"'\\,;)\]]|[,;)\]](?=[^\s"'])|\\(?!["'nrt]))+)/g;
/** An element of XML, as in the settings of Java programs. */
const ELEMENT = /(<([\w:.-]+)(?:\s[^<>]*)?>)([^<>\n]+)(?=<\/\2>)/g;
const BEARER = /(\bBearer\s+|\btoken (?=[A-Za-z0-9]{20}))((?=[^\s"']*\d)[\w.~+/-]{16,}=*)/g;
const IS = 'is|was|ist|lautet|è|es|est|set to|changed to';
const IS_IN_CHINESE = '[是为為]';
const FOR = 'for|of|für|vom|von|de|du|del|pour|para|per';
/** "password hunter2", "password for root: hunter2", 'the password on all hosts is "hunter2"'. */
const SPOKEN = new RegExp(
  String.raw`((?<![a-z])(?:${PASSWORD})(?:[ \t]+(?:(?:\S+[ \t]+){0,5}?(?:${IS}):?[ \t]+)?|[ \t]+(?:is generated )?(?:${FOR})[ \t]+(?:\S+[ \t]+){0,3}?\S+?[ \t]*(?:[:=]|->)[ \t]*|[ \t]*${IS_IN_CHINESE}[ \t]*))(\\?"[^"\n]+"|'[^'\n]+'|${NO_WORD})`,
  'gi',
);
/** "login: admin/hunter2", "credentials admin : hunter2", "(root/hunter2)": not the path of an image, whose registry has a dot or a port. */
const USER_AND_PASSWORD = new RegExp(
  String.raw`(\b(?:log[io]n|credentials?|(?<!service )accounts?|user/pass\w*|u/p)\b[^\n/]{0,30}?(?<![\w.:/@-])[A-Za-z][\w$+-]{1,40}\s?[/:]\s?|(?<![\w.:/@{-])(?:admin(?:istrator)?|root)(?:\s?/\s?|:))(?![^\s/]*/)(${NO_WORD})`,
  'gi',
);
/** A line of a configuration without a sign between name and value: "requirepass hunter2". */
const DIRECTIVE =
  /^([ \t]*([A-Za-z][\w.-]{2,60})[ \t]+(?:--\S+[ \t]+){0,3})("[^"\n]+"|(?!\d+(?:\/\w+)?[ \t]*$)[^\s"'=:]{3,})(?=(?:[ \t]+--[\w-]+)?[ \t]*$)/gm;
const ENGLISH =
  /^(?:pass(?:words?|wd|phrases?)|tokens?|secrets?|credentials?|cookies?|signatures?|webhooks?|community|auth)$/i;
/** The path of a webhook, which is all that its caller needs: of Slack, Teams, Discord, Mattermost and others. Those of Kubernetes have only words there. */
const WEBHOOK =
  /(\bhooks\.slack\.com\/\w+\/|\/(?:api\/webhooks|webhookb2|hooks?)\/|\b(?:hc-ping\.com|\/integration)\/|\/webhooks?\/(?=[\w/@-]{0,200}\d)(?=[\w@-]{10}))([\w/@-]+)/g;
/** A password may have an apostrophe (RFC 3986), which elsewhere ends a URL. */
const AUTHORITY =
  /(\b[a-z][a-z0-9+.-]{0,20}:\\?\/\\?\/)([^\s"'<>/:]+:(?!\d+['/])[^\s"<>/]{0,200}'[^\s"<>/]{0,200}|[^\s"'<>]{0,4096})@(?!sha256:)/gi;
/** Or blanks that nobody has escaped. Applied last, because the @ may belong to another password. */
const SPACED = /(https?:\/\/[\w.%\\-]+:)(?!\d+\W|\s)(?=[^@]{1,99} )([^\n"'<>/@]{1,99})(?=@(?!sha256))/gi;
/** Go's error for a URL whose password has a # or a slash: 'parse "http://a:b": invalid port ":b" after host'. */
const INVALID_PORT =
  /((?:parse \\*"?[a-z]+:\/\/[^\s:"@/]+:(?=[^\s"@]*\\*"?: invalid port)|invalid port \\*":))([^\s"\\]+?)(?=\\*"|: invalid port)/g;
/** The login of a proxy without a scheme, whatever its password contains. */
const LOGIN_OF_PROXY =
  /(proxy[\w.-]{0,40}\\?["']?[ \t]{0,4}[=:][ \t]{0,4}\\?["']?(?:[^\s"':=\\/]|\\(?!["'])){1,60}:)(?!\/\/)([^\s"'<>]{1,200})@(?!sha256:)/gi;
/** user:password@host without a scheme, as for proxies and shares. */
const LOGIN_AND_HOST =
  /(?:(?<![\w.@:-])|(?<=Value:))([\w.%+-]{1,60}:)([^\s@"'/:,]{3,})@(?=\(?[a-z0-9][\w.-]*)(?!sha256:)/gi;
/** The logins of an iSCSI root on the kernel's command line (dracut.cmdline(7)). */
const ISCSI_ROOT = /(root=iscsi:)([^\s@]\S{0,1000})(?=@)/g;
/** Any value may be secret in the Secret that the kubelet gives to a flex volume's driver, and in a URL of kubectl exec. */
const ANY_VALUE =
  /(\bkubernetes\.io\/secret\/[\w.-]+\\*":\\*"|(?:&|\\u0026)command=(?<=\bcommand=\S{1,4000}command=))([^\s"&\\]+)/g;
/** Tokens, keys of Ceph, and hashes of passwords with a recognizable prefix, in the URL of a private yum repository, or in a line of a shadow file. */
const TOKENS =
  /\b(?:gh[pousr]_[A-Za-z0-9]{20,}|github_pat_\w{20,}|gl(?:pat|dt|rt|ptt|cbt|ft|soat|agent)-[\w-]{16,}|AKCp[A-Za-z0-9]{16,}|xox[abeprs]-[\w-]{10,}|hv[sbr]\.[\w-]{20,}|s\.[A-Za-z0-9]{24}(?!\w)|AIza[\w-]{30,}|npm_[A-Za-z0-9]{30,}|SG\.[\w-]{16,}\.[\w-]{16,}|sk-[A-Za-z0-9_-]{20,}|dckr_pat_[\w-]{16,}|AQ[A-Za-z0-9+/]{36}==|ey[A-Za-z0-9]{10,}\.ey[\w-]{10,}\.[\w-]+)|GR1348941[\w-]{16,}|(?<=\/)(?<=dl\.cloudsmith\.io\/|packagecloud\.io\/priv\/|repo\.(?:tuxcare|cloudlinux)\.com\/\w{1,20}-els\/)[\w.-]{8,}(?=\/)|(?<=\/bot\d{6,12}:)[\w-]+|(?<=[?&]key=)[\w-]{16,}|\{(?:S?SHA\d*|S?MD5|CRYPT)\}[\w+/=$.]{12,}|(?<=(?:^|[\s"'])[\w.-]{1,32}:)(?!\d+:)[\w./]{13}(?=:\d{1,5}:)|(?:(?<!\w)\$(?:1|2[abxy]?|5|6|y|apr1)\$[\w./=]{1,20}\$|\bgrub\.pbkdf2\.)[\w./$=-]{12,}/g;

/** Base64 that may have a secret in it, or the hexadecimal command lines of the audit log. */
const ENCODED = /(?<![A-Za-z0-9+/_-])[A-Za-z0-9+/]{12,}={0,2}(?![A-Za-z0-9+/=_-])/g;
/** user:password, as in the auth of a config.json and in a Basic header. */
const LOGIN = /^[\w.@+$\\-]{1,100}:[^\n]{3,}$/;

/** Whether such a text contains a login, or a text with a secret, such as a whole config.json. */
function encodesSecret(encoded: string): boolean {
  const form = /^(?:[0-9A-F]{2})+$/.test(encoded) ? 'hex' : 'base64';
  const text = Buffer.from(encoded, form).toString('utf8').replace(/\0/g, ' ');
  if (/[^\t\n\r\x20-\x7e\u00a0-\uffef]/.test(text)) return false;
  return LOGIN.test(text) || replaceSecrets(text, () => MASK) !== text;
}

/** Values that are not secret, even after a secret's name: a boolean, a small number, a path, or the mask. */
const NO_SECRET =
  /^\\*["']?(?:true|false|yes|no|on|off|null|none|nil|never|\[|[|>][+-]?\d?|\d{1,3}[smhd]?|(?:\d+[smhd])+|simple|\/(?:bin|etc|home|lib|opt|root|run|srv|tmp|usr|var)(?:\/[\w./@:+-]*)?|\[secret\]?|\[hidden\]?|)\\*["']?$/i;

/** Replaces all secrets in a text, by their name or form. The login in a URL ends at its last @, because passwords may contain some. */
export function replaceSecrets(text: string, replace: Replace): string {
  const bare = (value: string): string => {
    const [open] = /^\\*["']/.exec(value) ?? [''];
    const close = value.length > open.length && value.endsWith(open) ? open : '';
    return open + replace(value.slice(open.length, value.length - close.length)) + close;
  };
  const named = (whole: string, name: string, between: string, value: string): string =>
    isSecretName(name) && !NO_SECRET.test(value) && !(/\s$/.test(between) && PROSE.test(value))
      ? `${name}${between}${bare(value)}`
      : whole;
  const after = (whole: string, before: string, name: string, value: string): string =>
    isSecretName(name) && !NO_SECRET.test(value) ? before + replace(value) : whole;
  // Forms with wide values come last, because a value may contain the name of another secret.
  return text
    .replace(HEADER, (_, before: string, value: string) => before + replace(value))
    .replace(WEBHOOK, (_, before: string, value: string) => before + replace(value))
    .replace(AUTHORITY, (_, scheme: string, login: string) => {
      const at = login.search(/[:/@\\]/);
      // The user name is a token if there is no password, or if the password is GitHub's placeholder x-oauth-basic.
      const isUser =
        at > 0 && at < login.length - 1 && login[at] === ':' && !login.endsWith(':x-oauth-basic');
      const user = isUser ? login.slice(0, at + 1) : '';
      return `${scheme}${user}${replace(login.slice(user.length))}@`;
    })
    .replace(ISCSI_ROOT, (_, before: string, value: string) => before + replace(value))
    .replace(INVALID_PORT, (_, before: string, value: string) => before + replace(value))
    .replace(LOGIN_OF_PROXY, (_, before: string, value: string) => `${before}${replace(value)}@`)
    .replace(LOGIN_AND_HOST, (_, user: string, value: string) => `${user}${replace(value)}@`)
    .replace(USER_OF_CURL, (_, before: string, value: string) => before + replace(value))
    .replace(NETRC, (_, before: string, value: string) => before + replace(value))
    .replace(PASSWORD_OF_PROGRAM, (_, before: string, value: string) => before + replace(value))
    .replace(WORD_LIST, list => inWordList(list, replace))
    .replace(CHPASSWD, lines =>
      lines.replace(USER_LINE, (_, user: string, value: string) => user + replace(value)),
    )
    .replace(BY_PLACE, (_, before: string, value: string) => before + bare(value))
    .replace(MOUNT_OPTION, (_, before: string, value: string) => before + replace(value))
    .replace(TYPED, (_, before: string, value: string) => before + replace(value))
    .replace(PIPED, (_, before: string, value: string) => before + bare(value))
    .replace(
      HERE_DOCUMENT,
      (_, before: string, __: string, value: string) => before + value.replace(/\S[^\n]*/g, replace),
    )
    .replace(BEARER, (_, before: string, value: string) => before + replace(value))
    .replace(ENCODED, value => (encodesSecret(value) ? replace(value) : value))
    .replace(IN_TWO_FIELDS, named)
    .replace(VALUE_FIRST, (all, key: string, value: string, name: string) => after(all, key, name, value))
    .replace(QUOTED_TOGETHER, (whole: string, before: string, _: string, name: string, value: string) =>
      after(whole, before, name, value),
    )
    .replace(LIST, (whole: string, before: string, name: string, values: string) =>
      isSecretName(name) ? before + values.replace(ITEM, bare) : whole,
    )
    .replace(LINES_BELOW, (whole: string, before: string, _: string, name: string, lines: string) =>
      isSecretName(name)
        ? before + lines.replace(LINE, (__, dash: string, line: string) => dash + bare(line))
        : whole,
    )
    .replace(SHELL_WORD, after)
    .replace(ELEMENT, after)
    .replace(WHOLE_LINE, after)
    .replace(DIRECTIVE, (whole: string, before: string, name: string, value: string) =>
      isSecretName(name) &&
      !NO_SECRET.test(value) &&
      (!ENGLISH.test(name) || /\d/.test(value) || /^\s+pass/.test(before))
        ? before + bare(value)
        : whole,
    )
    .replace(FLAG_AND_VALUE, named)
    .replace(NAMED, named)
    .replace(SPOKEN, (whole: string, before: string, value: string) =>
      NO_SECRET.test(value) ? whole : before + bare(value),
    )
    .replace(USER_AND_PASSWORD, (_, before: string, value: string) => before + replace(value))
    .replace(TOKENS, replace)
    .replace(SETTING, named)
    .replace(IN_ESCAPED_QUOTES, named)
    .replace(TRACED, after)
    .replace(USER_OF_ETCDCTL, (_, before: string, value: string) => before + replace(value))
    .replace(ANY_VALUE, (_, before: string, value: string) => before + replace(value))
    .replace(SPACED, (_, before: string, value: string) => before + replace(value));
}

/** Finds the passwords in a list of words as in the same words on one line. */
function inWordList(list: string, replace: Replace): string {
  const words = [...list.matchAll(LISTED_WORD)].map(([, , , word = '']) => word.replace(/\s/g, '\0'));
  const found = [...words.join(' ').matchAll(PASSWORD_OF_PROGRAM)].map(([, , value = '']) =>
    value.replace(/\0/g, ' '),
  );
  return list.replace(LISTED_WORD, (whole: string, before: string, quote: string, word: string) => {
    const value = found.find(one => word === one || (word.startsWith('-') && word.endsWith(one)));
    return value === undefined ? whole : before + word.slice(0, -value.length) + replace(value) + quote;
  });
}

/** The beginning of a long text. Its secrets are masked first, because half of one may not be recognized any more. */
export function shortened(text: string, longest: number): string {
  if (text.length <= longest) return text;
  const masked = replaceSecrets(text, () => MASK);
  return masked.length > longest ? `${masked.slice(0, longest)}…` : masked;
}

/** The secrets in a text, by their name or form, unchanged. */
export function secretValuesIn(text: string): readonly string[] {
  const found = new Set<string>();
  replaceSecrets(text, value => {
    if (value !== MASK && value.length >= 3) found.add(value);
    return MASK;
  });
  return [...found];
}
