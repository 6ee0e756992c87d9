import { beforeAll, describe, expect, test } from 'vitest';
import type { Event } from '../../../../source/engine/event';
import { PACKAGES_MARKER } from '../../../../source/hosts/paths';
import { upgradeVersions } from '../../artifacts/releases';
import { labRuntime } from '../../installer';
import { Lab, until } from '../../lab';
import type { LabHost } from '../../lab';
import { expectServiceReachable, expectWorkingMaster } from '../cluster';
import { expectKubeletsLeft, versionsOf } from '../in-use';
import { joinAll } from '../masters';
import { complaint, furtherHost, install, kubectl, powerOffOthers } from '../support';
import { InstallUnderWay, stepEnded } from '../under-way';

const INSTALL = '--yes --output json';
const UPGRADE = `upgrade ${upgradeVersions().to} ${INSTALL}`;

/**
 * A stand-in for a slow disk: the installer's sync of the path in /run/hold never starts. Others go on to python3.
 * Unlike EL7's rpm, the lab's syncs its transaction, so the files of new packages are written once more.
 */
const HOLD = `#!/bin/sh
[ "$3" = "$(cat /run/hold)" ] || exit 1
[ "$3" != /usr ] || for file in $(rpm -qa | grep -vxF "$(cut -d " " -f 1 ${PACKAGES_MARKER})" | xargs rpm -ql | grep ^/); do
  [ ! -f $file ] || { cp -a $file $file.new && mv $file.new $file; }
done
touch /run/holding
exec sleep 1000
`;

async function cut(host: LabHost): Promise<void> {
  await host.powerCut();
  await host.boot();
}

async function cutAt(host: LabHost, options: string, moment: (event: Event) => boolean): Promise<void> {
  await InstallUnderWay.start(host, options).reaches('the moment of the power cut', moment);
  await cut(host);
}

/** Cuts the power when a program of the step has written its files below `path`, and before they are synced. */
async function cutBeforeSync(host: LabHost, options: string, step: string, path: string): Promise<void> {
  const running = InstallUnderWay.start(host, options);
  await running.reaches(step, event => event.type === 'step-started' && event.step.startsWith(step));
  await host.write('/run/hold', path);
  const held = until(`the sync of ${path}`, 180_000, () => host.succeed('test -e /run/holding'));
  expect(await Promise.race([held.then(() => 'held'), running.ended().then(complaint)])).toBe('held');
  await cut(host);
}

const printed = (step: string, text: string) => (event: Event) =>
  'line' in event && event.step === step && event.line.includes(text);

const emptyPrograms = (host: LabHost, paths: string) =>
  host.succeed(`find ${paths} -type f -empty -perm -111`);

describe('hosts that lose their power, and all that was not synced', () => {
  let lab: Lab;
  let master: LabHost;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    await powerOffOthers(lab, ['master1']);
    master = await furtherHost(lab, 'master1', { faces: ['xfs'] });
    await master.succeed('rm -f /usr/bin/python');
    await master.write('/usr/bin/python', HOLD, 0o755);
    await master.sync();
  });

  test('reinstall empty packages, and pull empty images again', async () => {
    await cutBeforeSync(master, INSTALL, 'packages', '/usr');
    expect(await emptyPrograms(master, '/usr/bin /opt/cni')).not.toBe('');

    await cutBeforeSync(master, INSTALL, 'packages', `/var/lib/${labRuntime}`);
    expect(await emptyPrograms(master, '/usr/bin /opt/cni')).toBe('');
    expect(await emptyPrograms(master, `/var/lib/${labRuntime}`)).not.toBe('');
  });

  test('continue the installation with what the kubelet and kubeadm have left', async () => {
    await cutAt(master, INSTALL, stepEnded('etcd'));
    await cutAt(master, INSTALL, printed('kubeadm-init', 'wait-control-plane'));
    await cutAt(master, INSTALL, stepEnded('kubeadm-init'));
    expect(complaint(await install(master))).toBe('');
    await expectWorkingMaster(master, { tiller: false });
    expect(await master.succeed('ls /var/lib')).not.toContain('unsynced');
  });

  test('become a worker after a power cut at the end of `prepare`, and of `kubeadm join`', async () => {
    const worker = await furtherHost(lab, 'worker1', { faces: ['xfs'] });
    expect(complaint(await install(worker, `prepare ${INSTALL}`))).toBe('');
    // This creates containerd's ID, and fails if that is empty. With EL7's version, every request for its status does.
    const askId = () =>
      labRuntime === 'containerd' && worker.succeed('systemctl start containerd && ctr version');
    await askId();
    await cut(worker);
    await askId();
    await joinAll(master, [worker]);
    await cut(worker);
    await kubectl(master, 'wait --for=condition=Ready node/worker1 --timeout=120s');
    await expectServiceReachable(master, worker, lab.registry.plain);
  });

  test.runIf(labRuntime === 'docker')(
    'remove a damaged image that the installer has not pulled',
    async () => {
      const worker = lab.host('worker1');
      const image = `${lab.registry.plain}/tiller:v2.17.0`;
      await kubectl(master, 'delete pod probe-client');
      // The disk may be synced just before a cut, as when a container ends. The image must work after each one.
      let log = '';
      for (let cuts = 0; cuts < 5 && !log.includes(`Untagged: ${image}`); cuts += 1) {
        await worker.succeed(`docker rmi --force ${image}; docker pull ${image}`);
        await cut(worker);
        await worker.succeed('systemctl start kubelet');
        await worker.succeed(`docker run --rm --entrypoint sh ${image} -c 'test -s /tiller'`);
        log = (await worker.run('journalctl -b -u kubelet | grep Untagged')).stdout;
      }
      expect(log).toContain(`Untagged: ${image}`);
    },
  );

  test.runIf(labRuntime === 'containerd')('unpack a damaged image again, without a pull', async () => {
    const worker = lab.host('worker1');
    const image = `${lab.registry.plain}/tiller:v2.17.0`;
    await kubectl(master, 'delete pod probe-client');
    await worker.succeed(`crictl pull ${image}`);
    await cut(worker);
    await until('the layers to be removed', 90_000, () =>
      worker.succeed("journalctl -b -u kubelet | grep 'removing damaged layers'"),
    );
    const how = `--image=${image} --image-pull-policy=Never --overrides='{"apiVersion":"v1","spec":{"nodeName":"worker1"}}'`;
    await kubectl(master, `run unpacked --restart=Never ${how} --command -- sh -c 'test -s /tiller'`);
    await until('the pod to succeed', 120_000, async () => {
      expect(await kubectl(master, 'get pod unpacked')).toContain('Completed');
    });
  });

  test('continue an upgrade with an empty kubeadm, an empty manifest and an empty kubelet', async () => {
    const repairAsAdvised = async (name: string): Promise<void> => {
      expect(await emptyPrograms(master, '/usr/bin')).toContain(name);
      const refusal = complaint(await install(master, UPGRADE));
      const [advice = ''] = /yum clean all; [^`]*/.exec(refusal) ?? [];
      expect(advice, refusal).toContain(name);
      await master.succeed(advice);
    };
    await cutBeforeSync(master, UPGRADE, 'upgrade-kubeadm', '/usr');
    await repairAsAdvised('kubeadm');
    await cutAt(master, UPGRADE, printed('upgrade-apply', 'Moved new manifest'));
    await cutBeforeSync(master, UPGRADE, 'upgrade-kubelet', '/usr');
    await repairAsAdvised('kubelet');
    expectKubeletsLeft(await install(master, UPGRADE));
    expect(await versionsOf(master)).toContain(`v${upgradeVersions().to}`);
  });
});
