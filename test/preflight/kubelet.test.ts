import { describe, expect, it } from 'vitest';
import { kubelet } from '../../source/preflight/kubelet';
import { KUBELET_BY_FLAGS } from '../../source/hosts/paths';
import { factsFor } from '../../source/versions/table';
import { settings as loaded } from '../inputs/load-settings';
import { El7, settingsWith } from '../steps/node/el7';
import { found } from './found';

const settings = await settingsWith();
const FILE = '/etc/sysconfig/kubelet';
const check = kubelet(settings);
const withFile = (text: string): El7 =>
  new El7({ [FILE]: text, '/proc/sys/kernel/hostname': 'Master1\n' })
    .unit('docker.service', 'active', 'enabled')
    .answer(
      'ip -4 -o addr show scope global',
      '2: eth0    inet 10.0.0.11/24 scope global eth0\n3: eth1    inet 10.1.0.11/24 scope global eth1\n',
    )
    .answer('hostname', 'master1\n')
    .answer('getent ahostsv4 master1', '10.0.0.11 STREAM master1\n');
const given = async (flags: string): Promise<string> =>
  (await found(check, withFile(`KUBELET_EXTRA_ARGS=${flags}\n`)))
    .map(({ level, message }) => `${level} ${message}`)
    .join('\n');

describe("the kubelet's flags", () => {
  it('are accepted if there are none, or if they do not conflict with the installation', async () => {
    expect(await given('')).toMatch(/^ok only those of the installer are set/);
    expect((await found(check, withFile('').drop(FILE)))[0]?.level).toBe('ok');
    expect(
      await given('--node-labels=a=b --max-pods=50 --node-ip=10.0.0.11 --hostname-override=master1'),
    ).toBe(`ok kept from ${FILE}: --node-labels, --max-pods, --node-ip, --hostname-override`);
  });

  it.each([
    ['--hostname-override=10.0.0.11', /kubeadm names the node master1/],
    ['--hostname_override=10.0.0.11', /kubeadm names the node master1/],
    ['--hostname-override 10.0.0.11', /kubeadm names the node master1/],
    ['--hostname-override="10.0.0.11"', /kubeadm names the node master1/],
    ['--container-runtime=remote', /with docker/],
    ['--container-runtime-endpoint=unix:///run/containerd/containerd.sock', /with docker/],
    ['--docker-endpoint=tcp://10.0.0.1:2375', /docker of this host/],
    [
      '--node-ip=10.9.9.9',
      /10\.9\.9\.9 is not an address of this host, which has 10\.0\.0\.11, 10\.1\.0\.11/,
    ],
    [
      '--node-labels=node-role.kubernetes.io/worker=,site=a,node.kubernetes.io/x=y,kubernetes.io/os=linux',
      /does not start with node-role\.kubernetes\.io\/worker; set such labels with kubectl label/,
    ],
    ['–max-pods=50', /has "–max-pods=50", which is not a flag/],
    ['--protect-kernel-defaults', /unless vm\.overcommit_memory is 1, .*root_maxbytes is 25000000$/],
    ['--config=/etc/kubelet.yaml', /config\.yaml/],
    ['--kubeconfig=/root/.kube/config', /kubelet\.conf/],
    ['--pod-manifest-path=/etc/kubelet.d', /\/etc\/kubernetes\/manifests/],
    ['--network-plugin=kubenet', /CNI/],
    ['--cni-conf-dir=/etc/cni', /net\.d/],
    ['--cni-bin-dir=/usr/libexec/cni', /\/opt\/cni\/bin/],
    ['--cluster-dns=10.0.0.10', /CLUSTER_DNS is 10\.96\.0\.10/],
    ['--cluster-domain=site.local', /CLUSTER_DOMAIN is cluster\.local/],
    ['--register-node=false', /never join the cluster/],
    ['--port=10350', /10250/],
    ['--address=127.0.0.1', /10250/],
    ['--healthz-port=0', /10248/],
    ['--allow-privileged=true', /from 1\.15 on/],
    ['--cadvisor-port=0', /does not have that flag any more/],
    [
      '--client-ca-file=/etc/kubernetes/pki/ca.crt --cloud-config=/etc/cloud.conf',
      /cloud\.conf, but this file/,
    ],
  ])('%s is fatal, and the reason is given', async (flag, why) => {
    const reported = await given(`--v=2 ${flag}`);
    expect(reported).toMatch(/^fatal /);
    expect(reported.split('\n')).toHaveLength(1);
    expect(reported).toMatch(why);
  });

  it("labels of Kubernetes' own namespaces are kept up to 1.15", async () => {
    const facts = factsFor('1.15.12') ?? settings.facts;
    const host = withFile('KUBELET_EXTRA_ARGS=--node-labels=node-role.kubernetes.io/worker=\n');
    const [finding] = await found(kubelet({ ...settings, facts }), host);
    expect(finding?.level).toBe('ok');
  });

  it('are accepted on 1.10 if only that kubelet needs them', async () => {
    const facts = factsFor('1.10.13') ?? settings.facts;
    const host = withFile('KUBELET_EXTRA_ARGS="--allow-privileged=true --cadvisor-port=0"\n');
    const findings = await found(kubelet({ ...settings, facts }), host);
    expect(findings.map(({ level }) => level)).toEqual(['ok']);
  });

  it('--container-runtime is fatal from 1.27 on', async () => {
    const facts = factsFor('1.27.0') ?? settings.facts;
    const host = withFile('KUBELET_EXTRA_ARGS=--container-runtime=remote\n');
    const [finding] = await found(kubelet({ ...settings, facts }), host);
    expect(finding?.message).toMatch(
      /has --container-runtime=remote, but this kubelet does not have that flag/,
    );
  });

  it.each([
    ['--cgroup-driver=cgroupfs', /replaced by --cgroup-driver=systemd/],
    [
      '--pod-infra-container-image=k8s.gcr.io/pause:3.2',
      /replaced by --pod-infra-container-image=10\.0\.0\.5/,
    ],
    ['--node-ip=10.1.0.11', /uses 10\.0\.0\.11 as this host's address/],
    ['--root-dir=/data/kubelet', /which is kept; reset/],
    ['--fail-swap-on=false', /swap will be turned off/],
    ['--cloud-provider=external', /once a cloud controller manager has initialized the nodes/],
    ['\n\ufeffKUBELET_EXTRA_ARGS=--v=2', /begins with "<U\+FEFF>KUBELET_EXTRA_ARGS="/],
    ['--system-reserved=memory=1Gi', /will be removed, because KUBELET_SYSTEM_RESERVED is not set/],
  ])('%s is a warning', async (flag, what) => {
    const reported = await given(flag);
    expect(reported).toMatch(/^warning /);
    expect(reported).toMatch(what);
  });

  it.each([
    ['KUBELET_ARGS="--max-pods=200"', /^warning line 1 of .* does not get/],
    ['KUBELET_KUBEADM_ARGS=--network-plugin=cni', /^fatal line 1 of .* replaces the flags that kubeadm/],
    ['KUBELET_LOG_DIR=/var/log', /^ok /],
  ])('are checked with another variable in the same file: %s', async (line, expected) => {
    const [{ level, message } = { level: '', message: '' }] = await found(check, withFile(`${line}\n`));
    expect(`${level} ${message}`).toMatch(expected);
  });

  it.each([
    ['memory=1Gi', '--cpu-manager-policy=static', /unless processors are reserved/],
    ['cpu=1', '--cpu-manager-policy=static', undefined],
    ['', '--cpu-manager-policy=static --reserved-cpus=0', undefined],
    ['cpu=200m,memory=500Mi', '', undefined],
    ['cpu=200', '', /200 of 4 processors/],
    ['cpu=2', '--kube-reserved=cpu=2,memory=1Gi', /4 of 4 processors/],
    ['memory=3Gi', '--kube-reserved=memory=1000M', /all memory/],
    ['memory=3Gi', '', undefined],
  ])('are fatal only if the reservation cannot work: %s with %s', async (own, flags, why) => {
    const host = withFile(`KUBELET_EXTRA_ARGS=${flags}\n`).put('/proc/meminfo', 'MemTotal: 4000000 kB\n');
    const [finding] = await found(kubelet({ ...settings, systemReserved: own }), host.answer('nproc', '4\n'));
    expect(finding?.level).toBe(why === undefined ? 'ok' : 'fatal');
    if (why) expect(finding?.message).toMatch(why);
  });

  it.each([
    ['cpu=1045m', {}, 'install', /^ok/],
    ['cpu=1046m', {}, 'install', /^warning .* 954m .* 955m/],
    [
      'cpu=1',
      { vip: '10.0.0.100', masters: 'master1,master2,master3' },
      'install',
      /^warning .* 1000m .* 1105m/,
    ],
    ['cpu=1500m', {}, 'prepare', /^ok/],
  ] as const)(
    'must leave CPU for the pods of a master: %s, %o, %s',
    async (own, flags, purpose, expected) => {
      const site = { ...(await loaded(flags)), systemReserved: own };
      const [finding] = await found(kubelet(site, purpose), withFile('').answer('nproc', '2\n'));
      expect([finding?.level, finding?.message].join(' ')).toMatch(expected);
    },
  );

  const DROP_INS = '/etc/systemd/system/kubelet.service.d';

  // Kubernetes' "Set up a High Availability etcd Cluster with kubeadm"; 10-kubeadm.conf of 1.10.
  it.each([
    [
      '20-etcd-service-manager.conf',
      '[Service]\nExecStart=\nExecStart=/usr/bin/kubelet --address=127.0.0.1 \\\n  --pod-manifest-path=/etc/kubernetes/manifests --cgroup-driver=systemd\n',
      /KUBECONFIG_ARGS, \$KUBELET_CONFIG_ARGS, \$KUBELET_KUBEADM_ARGS, \$KUBELET_EXTRA_ARGS/,
    ],
    [
      '10-kubeadm.conf',
      '[Service]\nExecStart=\nExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_SYSTEM_PODS_ARGS $KUBELET_EXTRA_ARGS\n',
      /without \$KUBELET_CONFIG_ARGS, \$KUBELET_KUBEADM_ARGS, so/,
    ],
  ])('are fatal if a drop-in starts the kubelet without them: %s', async (name, text, missing) => {
    const [finding, ...others] = await found(check, withFile('').put(`${DROP_INS}/${name}`, text));
    expect(finding).toMatchObject({ level: 'fatal', message: expect.stringMatching(missing) as string });
    expect(others).toEqual([]);
  });

  it("come from the installer's drop-in up to 1.9; a later ExecStart is fatal", async () => {
    const early = kubelet({ ...settings, facts: { ...settings.facts, earlyKubeadm: true } });
    const text = '[Service]\nExecStart=\nExecStart=/usr/bin/kubelet $KUBELET_EXTRA_ARGS\n';
    const host = withFile('').put(`${DROP_INS}/10-kubeadm.conf`, text).put(KUBELET_BY_FLAGS, text);
    expect((await found(early, host)).map(({ level }) => level)).toEqual(['ok']);
    host.put(`${DROP_INS}/20-site.conf`, text);
    expect((await found(early, host)).map(({ level }) => level)).toEqual(['fatal']);
  });

  it.each([
    [
      '10-kubeadm.conf',
      'ExecStart=\nExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS\n',
    ],
    ['05-early.conf', 'ExecStart=/usr/bin/kubelet\n'],
    ['50-limits.conf', 'ExecStart=\nLimitNOFILE=65536\n'],
    ['20-kube-el7-install-etcd.conf', 'ExecStart=/usr/bin/kubelet\n'],
  ])('are accepted with a drop-in that does not override them: %s', async (name, text) => {
    const host = withFile('').put(`${DROP_INS}/${name}`, `[Service]\n${text}`);
    expect((await found(check, host)).map(({ level }) => level)).toEqual(['ok']);
  });

  it('of dockershim are fatal after its removal, even with the right values', async () => {
    const newer = kubelet({ ...settings, facts: { ...settings.facts, dockershim: false } });
    const findings = await found(newer, withFile('KUBELET_EXTRA_ARGS=--network-plugin=cni --v=2\n'));
    expect(findings.map(({ level, message }) => `${level} ${message}`)).toEqual([
      expect.stringMatching(/^fatal .*--network-plugin=cni.* since 1\.24/) as string,
    ]);
  });

  it('are all reported in one run, including lines that have no effect', async () => {
    const text =
      'export KUBELET_EXTRA_ARGS=--v=4\nKUBELET_EXTRA_ARGS=--v=3\nKUBELET_EXTRA_ARGS=--port=1 --config=x\n';
    const findings = await found(check, withFile(text));
    expect(findings.map(({ level }) => level)).toEqual(['warning', 'warning', 'fatal', 'fatal']);
    expect(findings[0]?.message).toContain('line 1 of');
    expect(findings[1]?.message).toContain('2 times (lines 2, 3)');
  });

  it.each([
    ['/etc/systemd/system.conf', '[Manager]\nDefaultEnvironment="https_proxy=http://proxy:3128"\n', 'fatal'],
    [
      '/etc/systemd/system/kubelet.service.d/proxy.conf',
      '[Service]\nEnvironment=HTTP_PROXY=http://proxy:3128 NO_PROXY=.site,10.0.0.0/16\n',
      'ok',
    ],
    [
      '/etc/systemd/system/kubelet.service.d/20-site.conf',
      '[Service]\nEnvironment="KUBELET_EXTRA_ARGS=--node-ip=10.0.0.11"\n',
      'warning',
    ],
  ])('are checked with the environment that the site sets in %s', async (path, text, level) => {
    const findings = await found(check, withFile('').put(path, text));
    expect(findings.map(finding => finding.level)).toEqual([level]);
  });

  it('are fatal if kubelet.service is masked', async () => {
    const host = withFile('').answer(/^systemctl show .* kubelet\.service$/, 'LoadState=masked\n');
    expect(await found(check, host)).toEqual([
      { level: 'fatal', message: 'kubelet.service is masked', fix: 'systemctl unmask kubelet.service' },
    ]);
  });

  it('are fatal if a quote is not closed', async () => {
    expect(await given('"--v=2')).toMatch(/^fatal KUBELET_EXTRA_ARGS .* unclosed quote/);
    expect(await given(`'--a="x'`)).toMatch(/^fatal KUBELET_EXTRA_ARGS .* unclosed quote/);
  });

  it.each([
    ['F1 x] unknown flag: --made-up', 'unknown flag: --made-up'],
    // The line of kubelet 1.26.1.
    [
      String.raw`E1220 20:30:53.964359   28224 run.go:74] "command failed" err="failed to parse kubelet flag: invalid argument \"1\" for \"--made-up\" flag: malformed pair"`,
      'invalid argument "1" for "--made-up" flag: malformed pair',
    ],
  ])('are tried with the installed kubelet if it has the wanted version: %s', async (stderr, reason) => {
    const host = withFile('KUBELET_EXTRA_ARGS=--made-up=1\n');
    host.packages.set('kubelet', '1.20.2');
    host.answer('kubelet --version --made-up=1', { code: 255, stderr });
    const [finding] = await found(check, host);
    expect(finding?.message).toContain(`does not start with the flags in /etc/sysconfig/kubelet: ${reason}`);
    host.packages.set('kubelet', '1.19.16');
    expect((await found(check, host))[0]?.level).toBe('ok');
  });
});
