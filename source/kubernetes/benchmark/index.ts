import { PROGRAMS } from './items';
import { judge, never, type FlagRule, type Item } from './rules';

const POD_POLICY = 'Refuse them where they are not needed, with a policy for pods.';
const FROM_19 = { since: 19 };
const FROM_25 = { since: 25 };

/** The recommendations for what runs in the cluster. */
const POLICIES: Readonly<Record<string, readonly Item[]>> = {
  '5.1': [
    judge('Who has the role cluster-admin', 'kubectl get clusterrolebindings -o wide | grep cluster-admin'),
    judge('Who can read Secrets', 'kubectl auth can-i get secrets --all-namespaces --as USER'),
    judge('Wildcards in roles', 'Name the resources and verbs instead.'),
    judge(
      'Who can create pods',
      'Anyone who can create pods can use every Secret and service account in the namespace.',
    ),
    judge('No rights for default service accounts', 'Create an account for each program.'),
    judge("Which pods get their account's token", 'Set automountServiceAccountToken: false elsewhere.'),
    judge(
      'Who is in system:masters',
      'Its members pass all authorization. admin.conf is a member up to 1.28.',
      FROM_19,
    ),
    judge(
      'Who can bind, impersonate and escalate',
      'These verbs give rights that the user does not have.',
      FROM_19,
    ),
    judge('Who can create PersistentVolumes', 'They can be of type hostPath.', FROM_25),
    judge('Who can use nodes/proxy', "It reaches the kubelets' API without admission or audit.", FROM_25),
    judge('Who can approve certificates', 'That creates users.', FROM_25),
    judge('Who can change admission webhooks', 'They see and change every object.', FROM_25),
    judge('Who can create tokens of accounts', 'A token gives the rights of its account.', FROM_25),
  ],
  '5.2': [
    judge('A policy for pods', 'Label namespaces for Pod Security admission (1.23 and later).', {
      since: 22,
    }),
    ...[
      ...[
        'Privileged containers',
        "Pods in the host's process namespace",
        "Pods in the host's IPC namespace",
      ],
      ...['Pods in the host network', 'Containers that can gain privileges', 'Containers that run as root'],
      ...['The capability NET_RAW', 'Added capabilities', 'Capabilities that are not dropped'],
    ].map(title => judge(title, POD_POLICY)),
    never('Windows containers with host processes', 'The nodes run Linux.', { since: 22 }),
    judge('Volumes of type hostPath', POD_POLICY, { since: 22 }),
    judge('Ports of the host', POD_POLICY, { since: 22 }),
  ],
  '5.3': [
    judge(
      'The pod network enforces NetworkPolicies',
      'flannel does not; a policy engine can be added to it.',
    ),
    judge('Each namespace has NetworkPolicies', 'kubectl get networkpolicies --all-namespaces'),
  ],
  '5.4': [
    judge('Secrets as files, not in the environment', 'Programs often write their environment to logs.'),
    judge('Secrets outside of the cluster', 'Consider it if the site has a system for them.'),
  ],
  '5.5': [judge('Only known images', 'ImagePolicyWebhook, or a registry that only holds checked images.')],
  '5.7': [
    judge('Namespaces separate teams and programs', 'kubectl get namespaces'),
    judge('A seccomp profile in pods', 'seccompProfile: RuntimeDefault, in 1.19 and later.'),
    judge('A securityContext in pods', 'runAsNonRoot, readOnlyRootFilesystem, no privileges.'),
    judge('Nothing in the namespace default', 'kubectl get all --namespace default'),
  ],
};

const SECTIONS = { ...PROGRAMS, ...POLICIES };

/** An item with its number, such as "1.2.16". */
export interface Numbered extends Item {
  readonly id: string;
}

/** The items of the benchmark for a minor version; of a worker, only those of section 4. */
export function benchmarkItems(minor: number, role: 'master' | 'worker'): readonly Numbered[] {
  return Object.entries(SECTIONS)
    .filter(([section]) => role === 'master' || section.startsWith('4'))
    .flatMap(([section, items]) => {
      // Section 5.6 was empty, and is gone in the benchmark for 1.29.
      const shown = section === '5.7' && minor >= 29 ? '5.6' : section;
      return items
        .filter(({ since = 0, until = Infinity }) => since <= minor && minor <= until)
        .map((item, at) => ({ ...item, id: `${shown}.${at + 1}` }));
    });
}

/** The flags, or the fields of the KubeletConfiguration, that HARDENING=yes sets. */
export function hardened(program: FlagRule['program']): Readonly<Record<string, FlagRule['hardened']>> {
  const rules = Object.values(SECTIONS).flatMap(items => items.map(({ rule }) => rule));
  return Object.fromEntries(
    rules.flatMap(rule =>
      'flags' in rule && rule.program === program && rule.hardened !== undefined
        ? [[rule.field ?? rule.flags, rule.hardened]]
        : [],
    ),
  );
}

/** The benchmark's version by the minor version of Kubernetes (kube-bench, cfg/config.yaml). */
const VERSIONS = [
  [29, '1.11'],
  [28, '1.10'],
  [27, '1.9'],
  [26, '1.8'],
  [25, '1.7'],
  [24, '1.24'],
  [22, '1.23'],
  [19, '1.20'],
  [16, '1.6'],
] as const;

/** 1.14 has none of its own, and gets the one for 1.15. */
export function benchmarkVersion(minor: number): string {
  return VERSIONS.find(([since]) => since <= minor)?.[1] ?? '1.5';
}
