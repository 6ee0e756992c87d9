import { describe, expect, it } from 'vitest';
import { replaceSecrets, secretValuesIn, shortened } from '../../source/engine/secret-shapes';

const masked = (text: string): string => replaceSecrets(text, () => '[secret]');

describe('secrets in a text', () => {
  it.each([
    [
      'HTTP Proxy: http://svc:P@ssw0rd@proxy.example:3128',
      'HTTP Proxy: http://svc:[secret]@proxy.example:3128',
    ],
    ['https_proxy=http://CORP\\svc:Dom@inPass77@proxy:1', 'https_proxy=http://[secret]@proxy:1'],
    ['git clone https://ghp_abcdef@host/x', 'git clone https://[secret]@host/x'],
    ['https_proxy=svc:pa/ss@wo:rd@proxy:3128 x', 'https_proxy=svc:[secret]@proxy:3128 x'],
    [
      'contraseña: hunter2, SENHA=hunter2, mot_de_passe=hunter2',
      'contraseña: [secret], SENHA=[secret], mot_de_passe=[secret]',
    ],
    ['proxy = svc:password1@proxy:3128 x', 'proxy = svc:[secret]@proxy:3128 x'],
    [
      '"splunk-token" : "hunter", c[\'password\'] = \'hunter\'',
      '"splunk-token" : "[secret]", c[\'password\'] = \'[secret]\'',
    ],
    ['Passwörter: hunter, geslo: hunter', 'Passwörter: [secret], geslo: [secret]'],
    ['splunk-token=0000-1111', 'splunk-token=[secret]'],
    ['kv.password: "Zx 81"', 'kv.password: "[secret]"'],
    ['{"kv.password":"a\\"b c","n":1}', '{"kv.password":"[secret]","n":1}'],
    ['{\\"password\\":\\"a b\\",\\"n\\":1}', '{\\"password\\":\\"[secret]\\",\\"n\\":1}'],
    ['bindpw: my long phrase', 'bindpw: [secret]'],
    ['  password: my long phrase', '  password: [secret]'],
    ['--oidc-client-secret=abc --v=2', '--oidc-client-secret=[secret] --v=2'],
    ['--vault-token s.abc --v=2', '--vault-token [secret] --v=2'],
    [
      '- --vault-token\n- s.abc\n- --client-cert-auth\n- --v=2',
      '- --vault-token\n- [secret]\n- --client-cert-auth\n- --v=2',
    ],
    ['AWS_SECRET_ACCESS_KEY=abc/def+ghi', 'AWS_SECRET_ACCESS_KEY=[secret]'],
    ['X-Vault-Token: s.abc def', 'X-Vault-Token: [secret]'],
    ['curl -u bob:hunter2 http://x', 'curl -u bob:[secret] http://x'],
    ['docker login -u bob -p hunter2 reg', 'docker login -u bob -p [secret] reg'],
    [
      '- docker\n- login\n- -p\n- hunter\n- reg\n- "mysql"\n- -phunter',
      '- docker\n- login\n- -p\n- [secret]\n- reg\n- "mysql"\n- -p[secret]',
    ],
    [
      'runcmd:\n  - - "docker"\n    - "login"\n    - "-p"\n    - "my cat"',
      'runcmd:\n  - - "docker"\n    - "login"\n    - "-p"\n    - "[secret]"',
    ],
    ['[docker, login, -p, hunter, reg]', '[docker, login, -p, [secret] reg]'],
    [
      'chpasswd:\n  expire: false\n  list: |\n    root:hunter\n    bob:my cat\nusers: []',
      'chpasswd:\n  expire: false\n  list: |\n    root:[secret]\n    bob:[secret]\nusers: []',
    ],
    [
      'chpasswd:\n  list:\n    - root:hunter\n    - bob:cat',
      'chpasswd:\n  list:\n    - root:[secret]\n    - bob:[secret]',
    ],
    [
      '"chpasswd":{"list":"root:hunter\\nbob:cat"}',
      '"chpasswd":[secret]"list":"root:[secret]\\nbob:[secret]"}',
    ],
    [
      'cat <<EOF | chpasswd\nroot:hunter\nbob:cat\nEOF',
      'cat <<EOF | chpasswd\nroot:[secret]\nbob:[secret]\nEOF',
    ],
    ['default login bob password hunter', 'default login bob password [secret]'],
    ['bob:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=', 'bob:[secret]'],
    ['rootpw --iscrypted --allow-ssh hunter', 'rootpw --iscrypted --allow-ssh [secret]'],
    ['sshpw --username=bob hunter --plaintext', 'sshpw --username=bob [secret] --plaintext'],
    ['stats auth admin:hunter', 'stats auth admin:[secret]'],
    ['DATA_SOURCE_NAME=root:hunter@(localhost:3306)/', 'DATA_SOURCE_NAME=root:[secret]@(localhost:3306)/'],
    ['ADMIN_PW=hunter2 keystorepw="hunter2"', 'ADMIN_PW=[secret] keystorepw="[secret]"'],
    ['--proxy-pw hunter2 --v=2', '--proxy-pw [secret] --v=2'],
    ['zabbix_sender --tls-psk hunter2', 'zabbix_sender --tls-psk [secret]'],
    ['rabbitmqctl change_password bob hunter2', 'rabbitmqctl change_password bob [secret]'],
    ['impdp bob/hunter2 directory=x', 'impdp bob/[secret] directory=x'],
    ['hammer -u bob -p hunter2 host list', 'hammer -u bob -p [secret] host list'],
    ['routing_key: hunter2', 'routing_key: [secret]'],
    ['wpa_psk=hunter2, passwort: hunter2', 'wpa_psk=[secret], passwort: [secret]'],
    ['register --activationkey=hunter2', 'register --activationkey=[secret]'],
    ['-H "X-JFrog-Art-Api: hunter2"', '-H "X-JFrog-Art-Api: [secret]"'],
    ['https://x.blob.example/a?sv=1&sig=hunter2%3D', 'https://x.blob.example/a?sv=1&sig=[secret]'],
    ['mount -o username=a,password=b,ro', 'mount -o username=a,password=[secret],ro'],
    ['a ghp_0123456789012345678901234567 b', 'a [secret] b'],
    ['https://hooks.slack.com/services/T0/B0/xyz', 'https://hooks.slack.com/services/[secret]'],
    ['got Basic cHVsbGVyOmh1bnRlcjI= from x', 'got Basic [secret] from x'],
    ['reg has cHVsbGVyOkdyw7zDn2UgMQ== in it', 'reg has [secret] in it'],
    [Buffer.from('{"auths":{"r":{"auth":"cHVsbGVyOmh1bnRlcjI="}}}').toString('base64'), '[secret]'],
    ['Bearer 0123456789abcdef.x', 'Bearer [secret]'],
    [
      '["docker","login","-u","bob","-p","hunter 2","reg"]',
      '["docker","login","-u","bob","-p","[secret]","reg"]',
    ],
    [`docker login -u bob -p='hun"ter 2' reg`, "docker login -u bob -p='[secret]' reg"],
    ['--password=hun,ter}2;& --v=2', '--password=[secret] --v=2'],
    ['--password hun,ter}2 --v=2', '--password [secret] --v=2'],
    ['skopeo copy --src-creds=bob:hunter2 x', 'skopeo copy --src-creds=[secret] x'],
    [
      "echo 'hunter 2' | sudo docker login --password-stdin",
      "echo '[secret]' | sudo docker login --password-stdin",
    ],
    ['printf %s hunter2 | passwd --stdin root', 'printf %s [secret] | passwd --stdin root'],
    ['the password is "hunter", not hunter', 'the password is "[secret]", not hunter'],
    ['with password hunter2! refused', 'with password [secret] refused'],
    ['ldapsearch -x -D cn=a -w hunter2 -b dc=x', 'ldapsearch -x -D cn=a -w [secret] -b dc=x'],
    ['login for the registry: admin/hunter2', 'login for the registry: admin/[secret]'],
    ['ssh to master2 (root/hunter2x)', 'ssh to master2 (root/[secret]'],
    ['the root password on all hosts is hunter2', 'the root password on all hosts is [secret]'],
    ['密码是 Hunter22', '密码是 [secret]'],
    ['Passwort für root: Hunter22', 'Passwort für root: [secret]'],
    ['la password è Hunter22', 'la password è [secret]'],
    ['密码：hunter2, heslo: hunter2', '密码：[secret], heslo: [secret]'],
    [
      'requirepass hunter2\nrootpw --plaintext secretword',
      'requirepass [secret]\nrootpw --plaintext [secret]',
    ],
    ['root:$6$ab.cd$0123456789abcdef/x:18000:0', 'root:[secret]:18000:0'],
    ['curl -fsSLu svc:hunter2 https://x', 'curl -fsSLu svc:[secret] https://x'],
    ["{u'password': u'hunter2'}", "{u'password': u'[secret]'}"],
    ['a0="docker" a1="login" a2="-p" a3="hunter2"', 'a0="docker" a1="login" a2="-p" a3="[secret]"'],
    [
      '{\\\\\\"password\\\\\\":\\\\\\"hunter2\\\\\\",\\\\\\"n\\\\\\":1}',
      '{\\\\\\"password\\\\\\":\\\\\\"[secret]\\\\\\",\\\\\\"n\\\\\\":1}',
    ],
    [
      'Env:[]EnvVar{EnvVar{Name:DB_PASSWORD,Value:a, b c,ValueFrom:nil,},EnvVar{Name:N,Value:1,ValueFrom:nil,},}',
      'Env:[]EnvVar{EnvVar{Name:DB_PASSWORD,Value:[secret],ValueFrom:nil,},EnvVar{Name:N,Value:1,ValueFrom:nil,},}',
    ],
    [
      '{\\"name\\":\\"A_TOKEN\\",\\"value\\":\\"x y\\"}',
      '{\\"name\\":\\"A_TOKEN\\",\\"value\\":\\"[secret]\\"}',
    ],
    ['- name: A_TOKEN\n  value: hunter\n- name: B', '- name: A_TOKEN\n  value: [secret]\n- name: B'],
    ['<property name="db.password" value="hunter"/>', '<property name="db.password" value="[secret]"/>'],
    [
      'iscsiadm -o update -n node.session.auth.password -v hunter',
      'iscsiadm -o update -n node.session.auth.password -v [secret]',
    ],
    ['cqlsh -u cassandra -p hunter2 -e x', 'cqlsh -u cassandra -p [secret] -e x'],
    ['az login -u bob -p hunter\nx -p hunter -u bob', 'az login -u bob -p [secret]\nx -p [secret] -u bob'],
    ['/x?pin=4711&otp=123456&a=b --otp 123456', '/x?pin=[secret]&otp=[secret]&a=b --otp [secret]'],
    ['/a?next=%2Fb%3Fpassword%3Dhunter HTTP/1.1', '/a?next=%2Fb%3Fpassword%3D[secret] HTTP/1.1'],
    [
      "docker login --password-stdin reg <<'EOF'\nhunter\nEOF\nls\ncat >~/.pgpass <<-E\n\ta:1:*:b:c\n\tE",
      "docker login --password-stdin reg <<'EOF'\n[secret]\nEOF\nls\ncat >~/.pgpass <<-E\n\t[secret]\n\tE",
    ],
    // Files of a site, as programs print them.
    ['Environment="DB_PASS=a b" \'X=1\'', 'Environment="DB_PASS=[secret]" \'X=1\''],
    ['machine repo login bob password letmeinplease', 'machine repo login bob password [secret]'],
    ['user = "bob:hunter"\nproxy-user = bob:hunter', 'user = "bob:[secret]"\nproxy-user = bob:[secret]'],
    ['curl -E a.pem:hunter https://0123abcd:@repo/x', 'curl -E a.pem:[secret] https://[secret]@repo/x'],
    ['password: |\n  hunter\n  zwei\nx: 1', 'password: |\n  [secret]\n  [secret]\nx: 1'],
    ['tokens:\n- abc\n- def\nx: 1', 'tokens:\n- [secret]\n- [secret]\nx: 1'],
    ['"passwords":["a b","c"],"n":1', '"passwords":["[secret]","[secret]"],"n":1'],
    ['["x","--password","hunter","-u","bob:hunter"]', '["x","--password","[secret]","-u","bob:[secret]"]'],
    [
      'parse "http://u:hun": invalid port ":hun" after host',
      'parse "http://u:[secret]": invalid port ":[secret]" after host',
    ],
    // Settings in which a secret can be recognized only by its position.
    [
      'rocommunity monitoring 10.0.0.0/8\ncom2sec ro default monitoring',
      'rocommunity [secret] 10.0.0.0/8\ncom2sec ro default [secret]',
    ],
    ['createUser a SHA "hun ter" AES hunter', 'createUser a SHA "[secret]" AES [secret]'],
    ['snmpget -v3 -u a -a SHA -A hunter -X zwei h x', 'snmpget -v3 -u a -a SHA -A [secret] -X [secret] h x'],
    ['10.0.0.1 %any : PSK "hunter"\na : XAUTH zwei', '10.0.0.1 %any : PSK "[secret]"\na : XAUTH [secret]'],
    [
      'key "a" { algorithm hmac-md5; secret "hunter"; };',
      'key "a" { algorithm hmac-md5; secret "[secret]"; };',
    ],
    [
      'kadmin -p a -w hunter -q x; dig -y hmac-sha256:a:hunter x',
      'kadmin -p a -w [secret] -q x; dig -y hmac-sha256:a:[secret] x',
    ],
    ['etcdctl user add bob:hunter', 'etcdctl user add bob:[secret]'],
    ['1 M hunter\n2 SHA1 HEX:0123', '1 M [secret]\n2 SHA1 [secret]'],
    ['realm join -U a x <<< hunter\nzip -P hunter x', 'realm join -U a x <<< [secret]\nzip -P [secret] x'],
    [
      `proctitle=${Buffer.from('mysql\0-u\0a\0-phunter').toString('hex').toUpperCase()} x`,
      'proctitle=[secret] x',
    ],
    [
      'password for root: hunter2\nPasswort vom Proxy = hunter2',
      'password for root: [secret]\nPasswort vom Proxy = [secret]',
    ],
    ['口令：hunter, clave: hunter, passord=hunter', '口令：[secret], clave: [secret], passord=[secret]'],
    [
      'vault operator unseal hunter\nsession_key=hunter',
      'vault operator unseal [secret]\nsession_key=[secret]',
    ],
    ['https://0123abcd:x-oauth-basic@repo/x', 'https://[secret]@repo/x'],
    ['rbd map x --key=AQDx1YZfAAAAABAAzq0WabcdefgHIJKLMNOP0Q==', 'rbd map x --key=[secret]'],
    // Command lines in the kubelet's log (containers that do not start) and in the kernel's log.
    ['Command:[smbclient //nas/a hunter -U bob]', 'Command:[smbclient //nas/a [secret] -U bob]'],
    ["smbclient '\\\\nas\\a' 'hun ter' -U bob", "smbclient '\\\\nas\\a' '[secret]' -U bob"],
    ['a0="smbclient" a1="//nas/a" a2="hunter"', 'a0="smbclient" a1="//nas/a" a2="[secret]"'],
    ['a0="nmcli" a1="c" a2="password" a3="hunter"', 'a0="nmcli" a1="c" a2="password" a3="[secret]"'],
    [
      'Mounting arguments: --scope -- mount -t cifs -o password=hun&t er;,ro //nas/a /mnt',
      'Mounting arguments: --scope -- mount -t cifs -o password=[secret],ro //nas/a /mnt',
    ],
    ['mount -o user=a,password=hun}ter //nas/a /mnt', 'mount -o user=a,password=[secret] //nas/a /mnt'],
    [
      'expect -c spawn ssh a; expect "word:"; send "hunter\\r"; send -- "a b\\n"',
      'expect -c spawn ssh a; expect "word:"; send "[secret]\\r"; send -- "[secret]\\n"',
    ],
    ['err="expect: send \\"hunter\\\\r\\""', 'err="expect: send \\"[secret]\\\\r\\""'],
    ["sh -c echo 'db:5432:*:bob:hunter' >~/.pgpass && x", "sh -c echo '[secret]' >~/.pgpass && x"],
    ['echo [mail]:587 bob:hunter > /etc/postfix/sasl_passwd', 'echo [secret] > /etc/postfix/sasl_passwd'],
    ['bob:ab01FAX.bQRSU:12345:0:99999:7:::', 'bob:[secret]:12345:0:99999:7:::'],
    // Values with separators, and what follows them.
    ['password=hun,7ter, a=b', 'password=[secret], a=b'],
    ['{x:{password:a&b2},n:1}', '{x:{password:[secret]},n:1}'],
    ['<entry key="db.password">a b</entry>', '<entry key="db.password">[secret]</entry>'],
    [
      'htpasswd -Bbn bob hunter > x; htpasswd -b -c x bob zwei',
      'htpasswd -Bbn bob [secret] > x; htpasswd -b -c x bob [secret]',
    ],
    ["net ads join -U 'bob%hunter'", "net ads join -U 'bob%[secret]'"],
    ['redis-cli -h a AUTH hunter', 'redis-cli -h a AUTH [secret]'],
    ['sentinel auth-pass main hunter', 'sentinel auth-pass main [secret]'],
    [
      'password is generated for root@localhost: a1B2c3!',
      'password is generated for root@localhost: [secret]',
    ],
    ['HTTPHeader{Name:Authorization,Value:Basic abc,},}', 'HTTPHeader{Name:Authorization,Value:[secret],},}'],
    ['STRIPE_KEY=hunter, enroll_key: hunter', 'STRIPE_KEY=[secret], enroll_key: [secret]'],
    ["ssh-keygen -N 'hun ter' -f x", "ssh-keygen -N '[secret]' -f x"],
    ['https_proxy=svc@corp:hunter@proxy:1', 'https_proxy=svc@corp:[secret]@proxy:1'],
    ['http_proxy="CORP\\svc:hunter@proxy:1"', 'http_proxy="CORP\\svc:[secret]@proxy:1"'],
    ['GET /x?key=0123456789abcdef01 HTTP/1.1', 'GET /x?key=[secret] HTTP/1.1'],
    // Values that another program has cut off.
    ['{"user":"bob","password":"hunter', '{"user":"bob","password":"[secret]'],
    ['"{\\"password\\":\\"hun ter', '"{\\"password\\":\\"[secret]'],
  ])('are masked in: %s', (text, expected) => {
    expect(masked(text)).toBe(expected);
    expect(masked(masked(text))).toBe(expected);
  });

  it.each([
    // Errors about a secret, with their reason.
    'failed to authorize: failed to fetch anonymous token: unexpected status: 401 Unauthorized',
    'Couldn\'t get secret kube-system/x: secret "x" not found; failed to fetch token: Post "https://10.0.0.1:6443/api": EOF',
    'failed to list *v1.Secret: secrets "x" is forbidden, error downloading the secret: Secret "kubeadm-certs" was not found',
    'Starting "serviceaccount-token" controller; etcdctl --key=/etc/kubernetes/pki/etcd/healthcheck-client.key member list',
    'Could not load host key: /etc/ssh/ssh_host_rsa_key: x, public_key=abc, ssh_host_ed25519_key: no such file',
    'sudo: bob : TTY=pts/0 ; PWD=/root ; USER=root, "auth-token":"simple"',
    'docker-pullable://10.0.0.1:5000/etcd@sha256:0123',
    '--service-account-key-file=/etc/kubernetes/pki/sa.pub --token-ttl 24h --authorization-mode=Node,RBAC',
    '--token is optional, and Pass --token TOKEN to it',
    '--enable-bootstrap-token-auth=true',
    '"secretName": "tiller-secret"',
    'secretKeyRef: {name: a}',
    'smbclient "//nas/a" -U bob; a0="smbclient" a1="//nas/a" a2="-N" a3="x"; ["smbclient", "//nas/a", "-N"]',
    'send "$password\\r", failed to send "x y", MountVolume.SetUp failed: mount failed: exit status 32',
    'echo done > /tmp/x; x:1643034060386:80: y',
    'secrets:\n- name: a\nresources:\n- secrets\nauthorization:\n  mode: Webhook',
    'user: system:node:master1 and User="system:kube-scheduler", docker run --user 1000:1000',
    'sudo chown $(id -u):$(id -g) $HOME/.kube/config',
    'certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0t',
    'secrets "kube-el7-install-master2" not found',
    'MountVolume.SetUp failed for volume "x" : secret "tls" not found; secret "b" is immutable',
    'bootstrapTokens:',
    'DOCKER_REGISTRY_PASSWORD_FILE=/root/password',
    'image 10.0.0.1:5000/x:1, master1 at 10.0.0.2:6443',
    'Failed password for root from 10.0.0.5 port 22 ssh2, password authentication in 2s',
    'login to registry.example/kube1234 and 10.0.0.5:5000/kube1234 refused, root/wheel owns it',
    'kpasswd 464/tcp',
    'no password for user: root, password for pod etcd: not found, an enclave: x',
    'Accepted publickey for root from 10.0.0.5 port 22 ssh2: RSA SHA256:abc, uuid 6D7973716C006D7973716C00',
    'Total download size: 61 M\nInstalled size: 272 M\n12 M /var',
    'Dec 20 15:00:00 master1 root: backup2026 done; service account kube-system/flannel22 not found',
    'token expired',
    'the password in /root/password1 is empty; Basic authentication, Bearer realm="https://r/token"',
    '/etc/kubernetes/manifests/kubeApiserver KubeletNotReady sandboxContainerd ReplicaSetCreated',
    'journalctl -u docker -n 20 -p warning; docker run -u root -p 8080:80 -p 127.0.0.1:53:53/udp x; sudo -u x mkdir -p data',
    'journalctl -u docker -p warning -f; apic1=0 pin1=2 pin2=-1, ping: unknown host; cat <<EOF\nx\nEOF',
    '{"name":"TOKEN_FILE","value":"/x"}, kubectl get secret -n kube-system -v 6',
    'kube-proxy: 10.0.0.1:5000/kube-proxy:v1.20.2@sha256:0123 and kube-proxy: level:info a@b',
  ])('are not found in: %s', text => {
    expect(masked(text)).toBe(text);
  });

  it('are masked before the text is truncated in the middle of a secret', () => {
    expect(shortened('Get "http://bob:hunter2@proxy:3128/"', 20)).toBe('Get "http://bob:[sec…');
    expect(shortened('http_proxy=http://bob:hunter2@h', 31)).toContain('hunter2');
  });

  it('are returned as a list, so that they can be masked elsewhere too', () => {
    expect(secretValuesIn('a password=abc1 b\nhttp://u:x@yz@h/ token: true')).toEqual(['x@yz', 'abc1']);
  });
});
