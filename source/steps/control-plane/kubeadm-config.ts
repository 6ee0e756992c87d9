import { randomBytes } from 'node:crypto';
import { difference, type Desired } from '../../changes/desired';
import { runningVersions, versionRefusal } from '../../cluster/record/control-plane-version';
import { type Template, write } from '../../engine/change';
import { Failure, type FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { Secret } from '../../engine/secret';
import { step, type Step } from '../../engine/step';
import { isFinished, readText } from '../../hosts/ask';
import {
  BOOTSTRAP_TOKEN,
  KEEPALIVED_PASSWORD,
  KEPT_KUBEADM_CONFIG,
  KUBEADM_CONFIG,
  APISERVER_MANIFEST,
  AUDIT_POLICY,
  ENCRYPTION_CONFIG,
  TILLER_CA,
  TILLER_SERVER,
} from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { kubeadmConfig, TOKEN_PLACE } from '../../kubernetes/kubeadm/kubeadm-config';
import { templateText } from '../../kubernetes/templates';
import { toYaml } from '../../formats/yaml';
import { runtimeOf } from '../../runtime';
import type { Runtime } from '../../runtime/runtime';
import { otherSettings, type OtherSetting } from './created-with';
import { passwordInUse } from '../vip/keepalived';
import { fromKeptCopies } from '../certificates/tiller-certificates';
import { flagsIn } from '../../formats/static-pod';
import { fieldIn, withField, kindsIn } from '../../formats/kubeadm-configuration';

/** Writes kubeadm's configuration to a file that only root can read, because it contains the token. */
export function kubeadmConfigFile(settings: Settings, master: Master): Step {
  return step({
    id: 'kubeadm-config',
    title: "Write kubeadm's configuration",
    probe: async host => {
      const { template, other, running } = await compareWithCluster(host, settings, master);
      return {
        changes: await difference(host, [
          ...(await takenOver(host)),
          write(KUBEADM_CONFIG, withToken(template), 0o600),
        ]),
        other,
        running,
      };
    },
    plan: ({ changes, other, running }) => {
      // Everything that writes a part of the control plane comes after this.
      const otherVersion = versionRefusal(settings.kubeVersion, running);
      if (otherVersion !== undefined) throw new Failure(otherVersion);
      if (other.length > 0) throw new Failure(refusal(other));
      return changes;
    },
  });
}

/** The configuration that the settings give, how it differs from that of a finished cluster, and the versions that run there. */
export async function compareWithCluster(host: HostReader, settings: Settings, master: Master) {
  const [finished, own] = await Promise.all([isFinished(host), host.read(KUBEADM_CONFIG)]);
  const text = own?.toString('utf8') ?? '';
  // A power cut may have emptied it.
  const made = finished && kindsIn(text).length > 0 ? text : undefined;
  const template = withNode(await configuration(host, settings, master), made);
  // A replaced master has only the copy that all have.
  const files = finished ? [text, await readText(host, KEPT_KUBEADM_CONFIG)] : [];
  const running = finished ? await runningVersions(host, allMasters(settings, master)) : [];
  return { template, other: otherSettings(settings, template, files), running };
}

/**
 * The secrets that only the first master has in their original places, for a host that has become it. New ones would lock out
 * every Helm client, and separate the masters' keepalived. Empty once kubeadm's configuration exists: an operator may then replace them.
 */
async function takenOver(host: HostReader): Promise<readonly Desired[]> {
  if ((await host.stat(KUBEADM_CONFIG)) !== undefined) return [];
  const [ca, password] = await Promise.all([host.stat(TILLER_CA.certPath), passwordInUse(host)]);
  return [
    ...(ca === undefined ? await fromKeptCopies(host, [TILLER_SERVER, TILLER_CA]) : []),
    ...(password === undefined ? [] : [write(KEEPALIVED_PASSWORD, new Secret(password), 0o600)]),
  ];
}

/** EL7's docker uses systemd's driver; the runtime's own value counts as soon as it runs. */
export async function cgroupDriver(host: HostReader, runtime: Runtime): Promise<string> {
  return (await runtime.info(host, 'cached'))?.cgroupDriver ?? 'systemd';
}

async function configuration(host: HostReader, settings: Settings, master: Master): Promise<string> {
  return kubeadmConfig(settings, { ...master, cgroupDriver: await cgroupDriver(host, runtimeOf(settings)) });
}

/** Keeps the runtime values of the original configuration: a later change of the node's runtime is not a change of the cluster's settings. */
function withNode(template: string, made = ''): string {
  return (['criSocket', 'cgroupDriver'] as const).reduce((text, field) => {
    const kept = fieldIn(made, field);
    return kept === undefined ? text : withField(text, field, kept);
  }, template);
}

/** kubeadm's configuration with the token in a file of this host. */
export function withToken(template: string, path = BOOTSTRAP_TOKEN): Template {
  return { template, files: { [TOKEN_PLACE]: { path, encoding: 'text', secret: true } } };
}

/** Why a finished cluster is refused with these settings. */
export function refusal(other: readonly OtherSetting[]): FailureReport {
  if (other.some(({ name, requested }) => name === 'HARDENING' && requested === 'yes')) {
    return {
      code: 'other-settings',
      message: 'HARDENING=yes applies to new clusters only, and this one was created without it.',
      hint: 'Remove HARDENING from the variables. `kube-el7-install doctor --cis` lists what you can change by hand.',
    };
  }
  return {
    code: 'other-settings',
    message:
      'This cluster was created with other settings than those given now, and the installer does not change a running cluster.',
    hint: 'Use the settings that it was created with.',
    seen: other.map(
      ({ name, requested, created }) =>
        `${name}: now ${requested}, created ${created === 'not set' ? 'without it' : `with ${created}`}`,
    ),
  };
}

/**
 * Writes what a hardened apiserver needs before it starts. Both files are written once: an operator may change the policy, and with
 * another key, the apiserver could not read the Secrets in etcd.
 */
export function hardeningFiles(): Step {
  return step({
    id: 'hardening',
    title: 'Write the audit policy, and the key that encrypts Secrets',
    probe: async host => {
      const [policy, key, manifest] = await Promise.all([
        readText(host, AUDIT_POLICY),
        readText(host, ENCRYPTION_CONFIG),
        readText(host, APISERVER_MANIFEST),
      ]);
      return {
        policy: policy !== '',
        key: key !== '',
        used: [...flagsIn(manifest).values()].includes(ENCRYPTION_CONFIG),
      };
    },
    plan: ({ policy, key, used }) => {
      if (used && !key) throw lostKey();
      return [
        ...(policy ? [] : [write(AUDIT_POLICY, templateText('audit-policy.yaml'), 0o600)]),
        ...(key ? [] : [write(ENCRYPTION_CONFIG, encryptionConfiguration(), 0o600)]),
      ];
    },
  });
}

/** The first provider encrypts, all decrypt: the last one reads what was stored in plain text, as in a snapshot from before. */
function encryptionConfiguration(): Secret {
  const keys = [{ name: 'key1', secret: randomBytes(32).toString('base64') }];
  const configuration = toYaml({
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources: [{ resources: ['secrets'], providers: [{ secretbox: { keys } }, { identity: {} }] }],
  });
  return new Secret(configuration);
}

function lostKey(): Failure {
  return new Failure({
    code: 'encryption-key-lost',
    message: `${ENCRYPTION_CONFIG} does not exist, and the apiserver cannot read the Secrets in etcd without it.`,
    hint: 'Copy it from another master, or from a backup of /etc/kubernetes/pki, and run again. Do not create a new one.',
  });
}
