import { run, service } from '../../../engine/change';
import { sha256 } from '../../../engine/digest';
import { step, type Step } from '../../../engine/step';
import { readText } from '../../../hosts/ask';
import { flush, flushTree } from '../../../hosts/flush';
import { BUNDLE } from '../../../hosts/paths';
import { BUNDLE_SERVICE, REMOVE_BUNDLE, SERVING } from '../../../steps/node/bundle';
import { inArchive, requireAccepted } from '../archive';
import { SIGNATURE, SUMS } from './contents';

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
      serves: (await host.stat(BUNDLE_SERVICE)) !== undefined,
    }),
    plan: ({ sums, signature, there, serves }) => {
      if (sums === there) return [];
      requireAccepted(signature);
      const signed = signature.status === 'valid' ? sha256(sums) : '';
      const command = ['sh', '-c', UNPACK, 'sh', file, BUNDLE, signed] as const;
      return [
        run(`Unpack ${file} to ${BUNDLE}`, command, 60 * 60_000, {
          undo: there === '' ? REMOVE_BUNDLE : [{ kind: 'stays', what: `the new bundle in ${BUNDLE}` }],
        }),
        // The next request starts the new program.
        serves ? service('stop', SERVING) : [],
      ];
    },
  });
}
