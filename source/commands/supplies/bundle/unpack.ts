import { stat } from 'node:fs/promises';
import { posix } from 'node:path';
import { apiAccess } from '../../../cluster/access';
import { TILLER } from '../../../cluster/record/addon-images';
import { readRecord, type ClusterRecord } from '../../../cluster/record/record';
import { run, removeDirectory, revert, service } from '../../../engine/change';
import { check, fatal, ok, type Check, type Finding } from '../../../engine/check';
import { sha256 } from '../../../engine/digest';
import { Failure } from '../../../engine/failure';
import { listed } from '../../../engine/format';
import type { HostReader } from '../../../engine/host';
import { parseObject, text } from '../../../engine/json';
import { sequence } from '../../../engine/schedule';
import { step, type Step } from '../../../engine/step';
import { ask, readText } from '../../../hosts/ask';
import { flush, flushTree } from '../../../hosts/flush';
import {
  BUNDLE,
  BUNDLE_KEY,
  BUNDLE_REGISTRY,
  BUNDLE_SOCKET,
  KEEPALIVED_MANIFEST,
  KUBELET_CONF,
} from '../../../hosts/paths';
import { runtimeHere } from '../../../inputs/container-runtime';
import { tagOf } from '../../../inputs/images';
import { loadSettings, NO_INPUTS, type Loaded } from '../../../inputs/load';
import type { Settings } from '../../../inputs/settings';
import { IMAGE_VARIABLES } from '../../../inputs/variables';
import type { Arguments, Recipe } from '../../../installer';
import { askApi } from '../../../kubernetes/api/api';
import { imageOf, type Deployment } from '../../../kubernetes/addons/coredns';
import { imageIn } from '../../../formats/static-pod';
import { served } from '../../../kubernetes/api/served';
import { targetFault } from '../../../versions/skew';
import { compareVersions, factsFor } from '../../../versions/table';
import { fromSystem } from '../images/copies';
import { roomFor } from '../../../cluster/disk-space';
import { root } from '../../../preflight/root';
import { startTimer, unitFile } from '../../../steps/shared/timer';
import { settingsAt } from '../../../inputs/settings-at';
import {
  BILL,
  componentsOf,
  inArchive,
  kubernetesIn,
  PROGRAM_DIRECTORY,
  SIGNATURE,
  SUMS,
  sumsOf,
  unlisted,
  signatureFault,
} from './contents';
import { inlineShell } from '../../../engine/shell';

/** Unpacks a bundle on this host, which then has its own registry and yum repository. */
export const unpackRecipe: Recipe = {
  command: 'bundle unpack',
  settings,
  checks: (_, __, args) => [root, isBundle(fileOf(args)), room(fileOf(args))],
  work: (_, __, args) =>
    Promise.resolve({
      stages: [
        { id: 'bundle', title: 'Unpack the bundle', steps: sequence(unpack(fileOf(args)), serveImages()) },
      ],
    }),
};

/** No settings of a cluster are needed. */
async function settings(host: HostReader, args: Arguments): Promise<Loaded> {
  const loaded = await loadSettings({ ...NO_INPUTS, registry: 'optional' }, host);
  const values = [{ name: 'bundle', value: fileOf(args), source: 'command line' }];
  return 'problems' in loaded ? loaded : { settings: { ...loaded.settings, values } };
}

/** An absolute path: the run is performed in another process. */
function fileOf({ words: [file = ''] = [] }: Arguments): string {
  return file;
}

function isBundle(file: string): Check {
  return check('bundle', 'Bundle', async host => {
    const { sums, hasKey, fault } = await signedSums(host, file);
    const accepted = hasKey
      ? `it is signed with the key that belongs to ${BUNDLE_KEY}`
      : 'this host accepts bundles without a signature';
    const signature = fault === undefined ? ok(accepted) : fatal(fault.message, fault.fix);
    return [ok(`${file} has ${sumsOf(sums).size} files`), signature, await fits(host, file)];
  });
}

/** The new bundle is unpacked beside the earlier one, usually on etcd's file system. */
function room(file: string): Check {
  return check('disk-space', 'Disk space', async host => {
    const [found, there] = await Promise.all([
      stat(file).catch(fromSystem),
      readText(host, `${BUNDLE}/${SUMS}`),
    ]);
    const isUnpacked = there !== '' && there === (await signedSums(host, file)).sums;
    return isUnpacked ? ok('it is already unpacked') : roomFor(host, BUNDLE, found.size);
  });
}

/** A bundle's list of digests, and why a host that has a key may not use it. The files are compared with it when they are unpacked. */
async function signedSums(host: HostReader, file: string) {
  const hasKey = (await host.stat(BUNDLE_KEY)) !== undefined;
  return inArchive(file, async archive => {
    const sums = await archive.read(SUMS);
    if (!hasKey) return { sums, hasKey };
    const [other] = unlisted(archive, sumsOf(sums));
    const added =
      other === undefined
        ? undefined
        : {
            message: `${other} was added to the bundle after it was signed.`,
            fix: 'Do not use this bundle.',
          };
    return { sums, hasKey, fault: (await signatureFault(archive, sums, host, BUNDLE_KEY)) ?? added };
  });
}

const SERVICE = BUNDLE_SOCKET.replace(/socket$/, 'service');
const UNIT = posix.basename(SERVICE);

/** A request may have started it. It keeps the port after its socket has stopped, so another bundle could not be served. */
const STOP_SERVING = revert(
  `Stop ${UNIT}`,
  ['systemctl', 'stop', UNIT],
  3 * 60_000,
  ['systemctl', 'is-active', UNIT],
  '',
);

/**
 * The digests are verified before the bundle replaces an earlier one. They do not cover owners and modes.
 * $3 is the digest of a signed list: another user may be able to replace the file after its signature was verified.
 */
const UNPACK = `set -e; umask 077
rm -rf "$2.new"; mkdir -p "$2.new"; trap 'rm -rf "$2.new"' EXIT
tar -x --no-same-owner --no-same-permissions -f "$1" -C "$2.new"
cd "$2.new"
if [ -n "$3" ]; then
  [ -z "$(find . ! -type d ! -type f)" ] && [ "$(sha256sum <${SUMS})" = "$3  -" ] &&
    [ "$(find . -type f ! -path ./${SUMS} ! -path ./${SIGNATURE} | wc -l)" = "$(wc -l <${SUMS})" ] ||
    { echo "$1 has changed since its signature was verified" >&2; exit 1; }
fi
sha256sum --check --quiet ${SUMS}; cd /
${flushTree('"$2.new"')}
rm -rf "$2"; mv "$2.new" "$2"; ${flush('"${2%/*}"')}`;

function unpack(file: string): Step {
  return step({
    id: 'unpack-bundle',
    title: 'Unpack images, packages and the program',
    probe: async host => ({
      ...(await signedSums(host, file)),
      there: await readText(host, `${BUNDLE}/${SUMS}`),
      serves: (await host.stat(SERVICE)) !== undefined,
    }),
    plan: ({ sums, hasKey, fault, there, serves }) => {
      if (sums === there) return [];
      if (fault !== undefined)
        throw new Failure({ code: 'bundle-unsigned', message: fault.message, hint: fault.fix });
      const command = ['sh', '-c', UNPACK, 'sh', file, BUNDLE, hasKey ? sha256(sums) : ''] as const;
      return [
        run(`Unpack ${file} to ${BUNDLE}`, command, 60 * 60_000, {
          undo:
            there === ''
              ? [removeDirectory(BUNDLE), STOP_SERVING]
              : [{ kind: 'stays', what: `the new bundle in ${BUNDLE}` }],
        }),
        // The next request starts the new program.
        serves ? service('stop', UNIT) : [],
      ];
    },
  });
}

/** systemd listens, and starts the program only for a request. */
function serveImages(): Step {
  const what = "The bundle's images";
  return startTimer({ id: 'serve-images', title: 'Serve the images to this host', timer: BUNDLE_SOCKET }, [
    unitFile(SERVICE, what, [
      '[Service]',
      // Through sh, because SELinux lets systemd start no program in /var/lib.
      `ExecStart=/bin/sh ${BUNDLE}/${PROGRAM_DIRECTORY}/kube-el7-install bundle serve`,
    ]),
    unitFile(BUNDLE_SOCKET, what, [
      '[Socket]',
      `ListenStream=${BUNDLE_REGISTRY}`,
      '[Install]',
      'WantedBy=sockets.target',
    ]),
  ]);
}

/** Whether a bundle fits the cluster that this host is in: the host loses the images and packages of the one before. */
export async function fits(host: HostReader, file: string): Promise<Finding> {
  if ((await host.stat(KUBELET_CONF)) === undefined) return ok('this host is not part of a cluster');
  const record = await readRecord(host);
  const recorded = record?.settings;
  const registry = recorded?.registry.address ?? BUNDLE_REGISTRY;
  if (registry !== BUNDLE_REGISTRY) {
    return fatal(
      `this cluster pulls its images from ${registry}, not from a bundle`,
      `Copy them there: ${inlineShell`kube-el7-install images load ${file} --to ${registry}`}. Add the packages (rpms in the bundle) to your yum repository. Then upgrade without --bundle.`,
    );
  }
  const bill = parseObject(await inArchive(file, archive => archive.read(BILL))) ?? {};
  const keepalived = /([^/:@]+)[:@][^/]*$/.exec(
    imageIn(await readText(host, KEEPALIVED_MANIFEST)) ?? '',
  )?.[1];
  if (keepalived !== undefined && !componentsOf(bill).some(({ name }) => name === keepalived)) {
    return fatal(
      `this master runs keepalived, and the bundle does not have its image, ${keepalived}`,
      'Create the bundle again with --vip.',
    );
  }
  const tiller = record && (await tillerImage(host, record));
  if (tiller?.startsWith(`${BUNDLE_REGISTRY}/`) === true && !hasImage(bill, tiller)) {
    return fatal(
      `this cluster runs tiller, and the bundle does not have its image, ${tiller}`,
      `Create the bundle again with TILLER=yes, and the tag ${tagOf(tiller)} in TILLER_IMAGE.`,
    );
  }
  const bundled = kubernetesIn(bill);
  const { stdout } = await ask(host, 'rpm', ['-q', '--qf', '%{VERSION}', 'kubelet']);
  const kubelet = /^\d+\.\d+\.\d+$/.exec(stdout.trim())?.[0] ?? bundled;
  const fault = targetFault(bundled, [kubelet], [kubelet], []);
  if (fault !== undefined) {
    return fatal(
      `Kubernetes ${bundled} in the bundle ${fault.wrong}`,
      `Create a bundle with another KUBE_VERSION: ${fault.right}.`,
    );
  }
  if (factsFor(bundled)?.dockershim === false && (await runtimeHere(host)) === 'docker') {
    return fatal(
      `Kubernetes ${bundled} in the bundle needs containerd, and this node uses docker`,
      `First unpack a bundle created with KUBE_VERSION=${kubelet} and CONTAINER_RUNTIME=containerd. Then run: \`kube-el7-install runtime migrate\``,
    );
  }
  const missing = recorded === undefined ? [] : missingImages(recorded, kubelet, bill);
  if (missing.length === 0) return ok(`Kubernetes ${bundled} fits this host, which has ${kubelet}`);
  return fatal(
    `after an upgrade to ${bundled}, this cluster needs images that the bundle does not have: ${missing.map(({ name, tag }) => `${name}:${tag}`).join(', ')}`,
    `Create the bundle again, with these tags in ${listed(missing.map(({ name }) => IMAGE_VARIABLES[name]))}.`,
  );
}

/** An upgrade never moves etcd or CoreDNS to an older release, so a bundle with the default images may lack them. */
function missingImages(recorded: Settings, kubelet: string, bill: Readonly<Record<string, unknown>>) {
  const bundled = kubernetesIn(bill);
  // An earlier bundle is unpacked before an undo, when the record and etcd may be newer already.
  if (compareVersions(bundled, recorded.kubeVersion) <= 0 || factsFor(bundled) === undefined) return [];
  // In an unfinished upgrade, only the kubelet still has the version that it was started from.
  const { images } = settingsAt(recorded, bundled, factsFor(kubelet));
  return (['etcd', 'coredns'] as const)
    .filter(name => !hasImage(bill, images[name]))
    .map(name => ({ name, tag: tagOf(images[name]) }));
}

function hasImage(bill: Readonly<Record<string, unknown>>, image: string): boolean {
  return componentsOf(bill).some(one => image.endsWith(`/${text(one['name'])}:${text(one['version'])}`));
}

/** Asks the cluster: tiller may run on any master, but only one has its files. */
async function tillerImage(host: HostReader, { here, settings: { facts } }: ClusterRecord) {
  const answer = await askApi(host, apiAccess(here), served(facts, TILLER));
  return answer.kind === 'found' ? imageOf(answer.body as Deployment) : undefined;
}
