import { expect, it } from 'vitest';
import { isSecretName, replaceSecrets } from '../../source/engine/secret-shapes';

const masked = (text: string): string => replaceSecrets(text, () => '#');

/** Each is tested with the password "hunter", which can be recognized only by its position. */
const COMMANDS = [
  'ldappasswd -x -D cn=a -s # uid=bob',
  'ldappasswd -a # -s # -D cn=a -w #',
  'slappasswd -h {SSHA} -s #',
  'ipa-server-install -r A -p # -a # -U',
  'sqlcmd -S h -U sa -P # -Q x',
  'kdb5_util -P # create',
  'check_snmp -H h -C # -o x',
  'pk12util -i x -d y -W #',
  'pkcs11-tool --login -p # -O',
  'doveadm pw -p #',
  'tacacs-server host 10.0.0.1 key 7 #',
  'rman target sys/#',
  'db2 connect to x user bob using #',
  'mysqladmin -u root password #',
  'ipmitool user set password 2 #',
  'wpa_passphrase office #',
  'virsh set-user-password vm1 root #',
  'npm config set //r/:_authToken #',
  'cache_peer h parent 3128 0 login=bob:#',
  '["ldappasswd", "-s", "#", "uid=bob"]',
  'echo # | cryptsetup luksOpen /dev/sdb x -',
  "echo '#' >> /etc/davfs2/secrets",
  'erl -setcookie # -name a',
];

/** Settings and addresses. */
const OTHERS = [
  "BORG_PASSCOMMAND='#'",
  'export BORG_PASSPHRASE=#',
  'userPin=#, "soPin":"#", resetOtp: #',
  'userPassword:: #',
  'incominguser bob #',
  ' neighbor 10.0.0.1 password #',
  ' ip ospf message-digest-key 1 md5 #',
  '  user admin insecure-password #',
  'enable secret 5 #',
];
const HOOK = '0a1b2c3d-aaaa@bbbb/IncomingWebhook/0123/cccc';
const HOOKS = [
  'https://outlook.office.com/webhook/#',
  'https://outlook.office365.com/webhook/#',
  'https://a.webhook.office.com/webhookb2/#',
  'https://hooks.slack.com/workflows/#',
  'https://hc-ping.com/#',
  'https://chat.example/hooks/#',
];

it.each([...COMMANDS, ...OTHERS])('masks the password in: %s', text => {
  expect(masked(text.replaceAll('#', 'hunter'))).toBe(text);
});

it.each(HOOKS)('masks the whole secret path of a webhook URL: %s', text => {
  expect(masked(text.replace('#', HOOK))).toBe(text);
});

it.each([
  'ldapsearch -x -s sub -a always -b dc=x; mysqldump -P 3306; zip -r x.zip /etc',
  '["ssh-keygen","-N","","-f","x"]',
  'failed calling webhook "x.example": Post "https://x.default.svc:443/webhook/validate?timeout=10s"',
  'kubectl -n a logs x -c b; docker run -p 80:80 -a stdout x; tar -C /x -s',
  'the user root has no password set, and user bob is disabled',
  'opinion: 123456, spin=123456, totalKey=abcdef, pinned: yes',
])('does not mask: %s', text => {
  expect(masked(text)).toBe(text);
});

it('recognizes PIN and OTP as words of a name, but not inside other words', () => {
  expect(['userPin', 'pin', 'user_pin', 'loginOTP', 'spin', 'Pinned'].map(isSecretName)).toEqual([
    true,
    true,
    true,
    true,
    false,
    false,
  ]);
});

it('takes a name for a secret even if it has a word that also occurs in harmless names', () => {
  const secret = [
    'AUTHENTICATION_PASSWORD',
    'spring.ldap.authentication.password',
    'ACCESS_TOKEN_PROD',
    'GITHUB_TOKEN_CI',
  ];
  const harmless = [
    'authentication-kubeconfig',
    'token-id',
    'enable-bootstrap-token-auth',
    'skip-token-print',
  ];
  expect([...secret, ...harmless].filter(isSecretName)).toEqual(secret);
});
