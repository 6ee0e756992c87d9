import { posix } from 'node:path';
import { run, removeDirectory, revert, service } from '../../../engine/change';
import { sha256 } from '../../../engine/digest';
import { step, type Step } from '../../../engine/step';
import { readText } from '../../../hosts/ask';
import { flush, flushTree } from '../../../hosts/flush';
import { BUNDLE, BUNDLE_REGISTRY, BUNDLE_SOCKET } from '../../../hosts/paths';
import { startTimer, unitFile } from '../../../steps/shared/timer';
import { inArchive, requireAccepted } from '../archive';
import { PROGRAM_DIRECTORY, SIGNATURE, SUMS } from './contents';

const SERVICE = BUNDLE_SOCKET.replace(/socket$/, 'service');
const UNIT = posix.basename(SERVICE);

/** A request may have started the service, which keeps the port after its socket has stopped, so another bundle could not be served. */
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

export function unpack(file: string): Step {
  return step({
    id: 'unpack-bundle',
    title: 'Unpack images, packages and the program',
    probe: async host => ({
      ...(await inArchive(host, { file, needs: 'bundle' }, ({ sums, signature }) => ({ sums, signature }))),
      there: await readText(host, `${BUNDLE}/${SUMS}`),
      serves: (await host.stat(SERVICE)) !== undefined,
    }),
    plan: ({ sums, signature, there, serves }) => {
      if (sums === there) return [];
      requireAccepted(signature);
      const signed = signature.status === 'valid' ? sha256(sums) : '';
      const command = ['sh', '-c', UNPACK, 'sh', file, BUNDLE, signed] as const;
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
export function serveImages(): Step {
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
