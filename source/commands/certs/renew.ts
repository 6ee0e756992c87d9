import { apiAccess, etcdRequest } from '../../cluster/access';
import { admission } from '../../cluster/causes/admission';
import {
  CERTIFICATE_PLACES,
  certificatesOn,
  isInvalid,
  NOT_VALID_YET,
  type FoundCertificate,
} from '../../cluster/certificates/certificates';
import { staticPods } from '../../cluster/record/manifest-edits';
import { recordedSettings, readRecord, storesFiles, type ClusterRecord } from '../../cluster/record/record';
import { warning } from '../../engine/check';
import type { Summary } from '../../engine/event';
import type { HostReader } from '../../engine/host';
import { sequence, stageSequence } from '../../engine/schedule';
import type { Stage } from '../../engine/step';
import { listed, stamp } from '../../engine/format';
import { readText } from '../../hosts/ask';
import { ADMIN_KUBECONFIG, ADMINISTRATOR, APISERVER_MANIFEST, ETCD_CA } from '../../hosts/paths';
import { nearest } from '../../inputs/variables-file';
import type { Problem } from '../../inputs/settings';
import type { Arguments, Recipe, Work } from '../../installer';
import { quorumOf } from '../../kubernetes/etcd/cluster';
import { askNodes, isReady, reportsContainerd } from '../../kubernetes/masters/node';
import { pastMarkIn, timeOf } from '../../kubernetes/masters/renewal-mark';
import { RUNTIMES } from '../../runtime';
import { compareVersions } from '../../versions/table';
import { otherRun } from '../../preflight/other-run';
import { root } from '../../preflight/root';
import { endLease, takeLease } from '../../steps/shared/lease';
import { lostCertificates } from '../../steps/shared/reissue';
import { tillerSecretStep } from '../../steps/addons/tiller';
import { summarize } from '../../steps/verify/summary';
import { authorities, clock, secretKeys, unusableInHome } from './check';
import { isDue, withNext, type Renewal, keptFor, whySkipped } from '../../steps/renewal/due';
import { renewControlPlane, renewEnd } from '../../steps/renewal/control-plane';
import { renewFiles, renewStored } from '../../steps/renewal/others';
import { RENEWAL_STARTED, renewKubelet, renewOwn } from '../../steps/renewal/own';
import { isTillerOverdue, takeTillerOver } from '../../steps/renewal/tiller';

const IF_DAMAGED = 'No action is needed if the plan replaces it. Otherwise, copy it from a backup.';

/** Renews certificates, using the cluster's recorded settings. Reads no variables file. */
export const renewRecipe: Recipe = {
  command: 'certs renew',
  settings(host, { words = [], ...args }) {
    const named = usesNamed(words);
    return 'problems' in named ? named : recordedSettings(host, args);
  },
  checks: settings => [
    root,
    otherRun,
    authorities(IF_DAMAGED),
    clock(settings),
    secretKeys,
    admission(warning),
    staticPods(warning),
  ],
  work: (_, host, args) => renewalWork(host, args),
};

/** Plans the renewal. There are no stages if no certificate expires soon. */
export async function renewalWork(host: HostReader, args: Arguments): Promise<Work> {
  const record = await readRecord(host);
  if (record === undefined) return { stages: [], refused: NO_RECORD };
  const isNamed = args.words !== undefined && !args.words.includes('tiller');
  const takesTiller = !isNamed && (await isTillerOverdue(host, record.here, new Date()));
  const settings = { ...record.settings, tiller: record.settings.tiller || takesTiller };
  const { renewal, started, due } = await renewalOn(host, { ...record, settings }, args);
  const others = renewal.blocked ? [] : record.settings.others;
  const why = await Promise.all(others.map(one => whySkipped(host, renewal, one)));
  // A master that is down for months must not cause a run every day.
  const reached = others.filter((_, at) => why[at] === undefined);
  const [left, kept] = await Promise.all([
    leftOf(host, renewal),
    Promise.all([record.here, ...reached].map(one => keptFor(host, renewal, one, false))),
  ]);
  const elsewhere = storesFiles(record) && !renewal.blocked && kept.some(one => (one?.due.length ?? 0) > 0);
  if (!started && due === 0 && !elsewhere && !takesTiller) {
    const early = (await certificatesOn(host, new Date())).some(({ status }) => status === 'not-valid-yet');
    return {
      stages: [],
      notes: [
        early ? NOT_VALID_YET : 'No certificate expires soon. To renew them anyway, use --all.',
        ...left,
        ...(await workerNotes(host, renewal)),
      ],
    };
  }
  return {
    stages: renewStages({ ...renewal, choice: withNext(renewal.choice) }, takesTiller),
    summarize: async () => summaryOf(host, renewal),
    notes: left,
  };
}

export const NO_RECORD = {
  code: 'no-record',
  message: 'This host has no record of its cluster, so it is not known which certificates it needs.',
  hint: 'Nothing was changed. Run the same command on another master.',
} as const;

export async function renewalOn(
  host: HostReader,
  record: ClusterRecord,
  { all, words }: Arguments,
): Promise<{ readonly renewal: Renewal; readonly started: boolean; readonly due: number }> {
  const now = new Date();
  const [pending, manifest, found] = await Promise.all([
    readText(host, RENEWAL_STARTED),
    readText(host, APISERVER_MANIFEST),
    certificatesOn(host, now),
  ]);
  const blocked = await isBlocked(host, record, found);
  // An interrupted renewal continues: certificates that it has renewed are not renewed again.
  const since = timeOf(pending);
  const named = words === undefined ? {} : usesNamed(words);
  const choice = {
    all: all === true,
    skipped: await unusableInHome(host),
    // A time in the future is from a clock that was wrong: nothing would ever count as renewed.
    since: since === undefined || since > now ? now : since,
    lateAt: now,
    minutes: record.settings.certificateMinutes,
    ...named,
  };
  const due = found.filter(one => isDue(one, choice)).length + (await lostCertificates(host, record)).length;
  // Another master may have restarted the pods here since, with a later mark.
  const present = pastMarkIn(manifest);
  const carried = present >= pending.trim();
  const isNew = since === undefined || since > now || (carried && due > 0);
  const mark = isNew ? stamp(now) : carried ? present : pending.trim();
  return { renewal: { ...record, choice, mark, blocked }, started: since !== undefined, due };
}

/**
 * Whether etcd lacks a quorum until other masters are renewed too. After a reboot, nothing listens there: a kubelet with an expired
 * certificate does not start (kubernetes pkg/kubelet/certificate/bootstrap, isClientConfigStillValid). A TLS alert concerns this host.
 */
async function isBlocked(
  host: HostReader,
  { settings, masters }: ClusterRecord,
  own: readonly FoundCertificate[],
): Promise<boolean> {
  const expired = own.some(one => one.place.ca === ETCD_CA && isInvalid(one));
  const asked = settings.others.map(({ address }) => host.request(etcdRequest(address, '/metrics')));
  const away = (await Promise.all(asked)).filter(
    answer =>
      'error' in answer &&
      (/^certificate (has expired|is not yet valid)$/.test(answer.error) ||
        (expired && !answer.error.includes('alert'))),
  );
  return masters.length - away.length < quorumOf(masters.length);
}

/** What must be done on other hosts, in this order. */
async function leftOf(host: HostReader, renewal: Renewal): Promise<readonly string[]> {
  const { settings, masters, blocked, here } = renewal;
  const names = settings.others.map(({ hostname }) => hostname);
  if (blocked) {
    return [
      `The certificates of the other masters have expired, too. Run "kube-el7-install certs renew" as root on ${listed(names)}, one after the other. etcd and the API answer again when ${quorumOf(masters.length)} of ${masters.length} masters are done.`,
      `Then run it again on ${here.hostname}, to store its new certificates in the cluster.`,
    ];
  }
  const why = await Promise.all(
    settings.others.map(async other => ({ other, reason: await whySkipped(host, renewal, other) })),
  );
  return why.flatMap(({ other: { hostname }, reason }) =>
    reason === undefined
      ? []
      : [
          `${hostname} cannot be renewed from this host: ${reason}. Run "kube-el7-install certs renew" there, as root.`,
        ],
  );
}

async function summaryOf(host: HostReader, renewal: Renewal): Promise<Summary> {
  const { settings, here } = renewal;
  const [summary, left, workers] = await Promise.all([
    summarize(host, settings, here),
    leftOf(host, renewal),
    workerNotes(host, renewal),
  ]);
  return { ...summary, notes: [...left, ...workers] };
}

/**
 * A kubelet with an expired certificate registers again with a token;
 * its pods keep running (cmd/kubeadm/app/cmd/phases/join/kubelet.go).
 */
async function workerNotes(
  host: HostReader,
  { here, masters, settings }: ClusterRecord,
): Promise<readonly string[]> {
  const nodes = (await askNodes(host, apiAccess(here))) ?? [];
  const workers = nodes.filter(
    node => !isReady(node) && !masters.some(({ hostname }) => hostname === node.metadata.name),
  );
  return [false, true].flatMap(containerd => {
    const names = workers
      .filter(node => reportsContainerd(node) === containerd)
      .map(({ metadata }) => metadata.name);
    if (names.length === 0) return [];
    const what = `${listed(names)}: not Ready. If this does not change, the kubelet's certificate has expired there, too.`;
    // kubeadm join has phases from 1.14 on.
    if (compareVersions(settings.kubeVersion, '1.14.0') < 0)
      return [`${what} Reset each of these workers, and join it again.`];
    return [
      `${what} This command prints the one to run on each of these workers:`,
      workerCommand(containerd),
    ];
  });
}

/** Only the kubelet's part of the join command. An existing kubeconfig would be used as it is, so it is removed first. */
function workerCommand(containerd: boolean): string {
  // The phase writes the kubelet's flags again. Up to 1.23, kubeadm prefers docker if that runs, too.
  const socket = containerd ? ` --cri-socket=${RUNTIMES.containerd.criSocket}` : '';
  return `kube-el7-install join-command | sed 's|^kubeadm join|rm -f /etc/kubernetes/kubelet.conf; kubeadm join phase kubelet-start${socket}|'`;
}

/** Excludes kubelets, which renew their own certificates. */
const RENEWED = CERTIFICATE_PLACES.filter(
  ({ ca, form, use }) => ca !== undefined && form !== 'copy' && use !== 'kubelet',
);
const USES = [...new Set(RENEWED.map(({ use }) => use))];

/** What the named certificates are for. A name is a use or a path, as `certs` lists them; every unknown one is a problem. */
export function usesNamed(
  names: readonly string[],
): { readonly uses: readonly string[] } | { readonly problems: readonly Problem[] } {
  const named = (name: string) =>
    RENEWED.filter(({ use, path }) => path === name || use.toLowerCase() === name.toLowerCase());
  // A word is a list of names, unless it is a name with a comma: "etcd, to its clients".
  const found = names
    .flatMap(word => (named(word).length > 0 ? [word] : word.split(/ *[,;] */)))
    .map(name => ({ name, uses: named(name) }));
  const problems = found.flatMap(({ name, uses }): readonly Problem[] => {
    if (uses.length > 0) return [];
    const near = nearest(name, USES);
    const all = USES.map(use => `"${use}"`).join(', ');
    return [
      {
        field: 'certificate',
        value: name.slice(0, 60),
        where: 'command line',
        wrong: 'is not a certificate that this command renews',
        right: near === undefined ? `one of ${all}, or its path` : `"${near}", if you meant that`,
      },
    ];
  });
  if (problems.length > 0) return { problems };
  const places = found.flatMap(({ uses }) => uses);
  // Root's kubeconfig contains the administrator's certificate, so both are renewed together.
  const pair = [ADMINISTRATOR.certPath, ADMIN_KUBECONFIG];
  const all = places.some(({ path }) => pair.includes(path))
    ? [...places, ...RENEWED.filter(({ path }) => pair.includes(path))]
    : places;
  return { uses: [...new Set(all.map(({ use }) => use))] };
}

/**
 * Renews this host first, from its own files alone, so that it also works when nothing answers.
 * Then one master at a time, so that etcd keeps its quorum and an apiserver always answers.
 */
export function renewStages(renewal: Renewal, takesTiller = false): readonly Stage[] {
  const { here, settings, blocked } = renewal;
  const { others, tiller } = settings;
  const reached = blocked ? [] : others;
  return stageSequence(
    {
      id: 'here',
      title: `Renew ${here.hostname}`,
      steps: sequence(
        blocked ? [] : takeLease(renewal, 'certs renew'),
        takesTiller ? takeTillerOver : [],
        renewOwn(renewal),
        renewKubelet(renewal),
        renewControlPlane(renewal),
      ),
    },
    {
      id: 'others',
      title: 'Renew the other masters',
      steps: sequence(
        storesFiles(renewal) && !blocked ? renewStored(renewal, here) : [],
        ...reached.map(master => sequence(renewFiles(renewal, master), renewStored(renewal, master))),
      ),
    },
    {
      id: 'end',
      title: 'End',
      steps: sequence(
        tiller && !blocked ? tillerSecretStep(settings, here) : [],
        blocked ? [] : endLease(renewal),
        renewEnd(renewal),
      ),
    },
  );
}
