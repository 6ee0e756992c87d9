// This master's own ssh key, for hosts on which the operator had only a password or an agent.
import { posix } from 'node:path';
import { directory, discard, revert, run } from '../../engine/change';
import type { Command, HostReader } from '../../engine/host';
import { after } from '../../engine/schedule';
import { step, type Stage, type Step } from '../../engine/step';
import { present, readText } from '../../hosts/ask';
import { flush } from '../../hosts/flush';
import { onNode } from '../../hosts/node';
import { OWN_SSH_KEY, OWN_SSH_PUBLIC_KEY } from '../../hosts/paths';
import { LOGIN_VARIABLE } from '../../hosts/ssh-line';
import type { LentLogin } from '../../installer';

const TIMEOUT_MS = 60_000;
const FILE = '.ssh/authorized_keys';

/** Runs the script $2 in the home of the user $1, by default the one who has logged in. As that user, so that root follows none of their links. */
const AS_USER = `user=\${1:-\${${LOGIN_VARIABLE}:-root}}; text="umask 077; cd || exit; $2"; shift 2
[ "$user" != root ] || exec sh -c "$text" sh "$@"
exec runuser -u "$user" -- env HOME="$(getent passwd "$user" | cut -d : -f 6)" sh -c "$text" sh "$@"`;

/** $1 is the key's line. sshd reads the file only with its SELinux label. */
const HAS = `grep -qsxF -e "$1" ${FILE}`;
const ADD = `mkdir -p .ssh && { [ -z "$(tail -c 1 ${FILE} 2>/dev/null)" ] || echo; printf '%s\\n' "$1"; } >>${FILE} || exit
restorecon .ssh ${FILE} 2>/dev/null
${flush(FILE)}`;
const REMOVE = `set -e; file=$(readlink -f ${FILE}); cp -a "$file" "$file.new"
grep -vxF -e "$1" "$file" >"$file.new" || [ $? = 1 ]
${flush('"$file.new"')}; mv -f "$file.new" "$file"`;

/** ECDSA, because hosts in FIPS mode refuse Ed25519, and later systems refuse the RSA signatures of OpenSSH 6. */
const GENERATE = `rm -f "$1"; exec ssh-keygen -q -t ecdsa -N '' -C "kube-el7-install@$(uname -n)" -f "$1"`;

/** The stage that lets later runs log in by themselves. */
export function sshKeyStage(logins: readonly LentLogin[]): Stage {
  // It needs no API, and a repair must not wait for one.
  const authorized = logins.flatMap(({ node, user }) =>
    onNode(node, [authorize(user)], { bringApiBack: true }),
  );
  return { id: 'ssh-key', title: 'ssh key', steps: [generate, ...after([generate], authorized)] };
}

const generate: Step = step({
  id: 'ssh-key',
  title: `Create the key ${OWN_SSH_KEY}`,
  probe: host => present(host, [posix.dirname(OWN_SSH_KEY), OWN_SSH_KEY, OWN_SSH_PUBLIC_KEY]),
  plan: found =>
    found.length === 3
      ? []
      : [
          found.length === 0 ? directory(posix.dirname(OWN_SSH_KEY), 0o700) : [],
          run(
            'Create an ssh key without a passphrase',
            ['sh', '-c', GENERATE, 'sh', OWN_SSH_KEY],
            TIMEOUT_MS,
            {
              undo: [{ kind: 'paths', paths: [OWN_SSH_KEY, OWN_SSH_PUBLIC_KEY] }],
            },
          ),
        ],
});

function authorize(user: string): Step {
  return step({
    id: 'authorize-key',
    title: `Let this master log in as ${user}`,
    probe: host => readAuthorized(host, user),
    plan: ({ key, isAuthorized }) =>
      isAuthorized
        ? []
        : run(`Add ${OWN_SSH_PUBLIC_KEY} to ${user}'s ${FILE}`, asUser(user, ADD, key), TIMEOUT_MS, {
            undo: [revert(REMOVAL, wordsOf(user, REMOVE, key), TIMEOUT_MS, wordsOf(user, HAS, key), '')],
          }),
  });
}

const REMOVAL = `Remove ${OWN_SSH_PUBLIC_KEY} from ${FILE}`;

/** For a host that leaves the cluster. Keys that the operator has put there stay. */
export const withdrawKey: Step = step({
  id: 'withdraw-key',
  title: "Take this master's own ssh key away",
  probe: host => readAuthorized(host, ''),
  plan: ({ key, isAuthorized }) => (isAuthorized ? run(REMOVAL, asUser('', REMOVE, key), TIMEOUT_MS) : []),
});

/** For a master that leaves the cluster: the other hosts still accept its key. */
export const discardOwnKey: Step = step({
  id: 'discard-key',
  title: "Delete the master's own ssh key",
  probe: host => present(host, [OWN_SSH_KEY]),
  plan: found => found.map(discard),
});

async function readAuthorized(
  host: HostReader,
  user: string,
): Promise<{ readonly key: string; readonly isAuthorized: boolean }> {
  const key = (await readText(host, OWN_SSH_PUBLIC_KEY)).trim();
  return { key, isAuthorized: key !== '' && (await host.query(asUser(user, HAS, key))).code === 0 };
}

function wordsOf(user: string, text: string, key: string): readonly string[] {
  return ['sh', '-c', AS_USER, 'sh', user, text, key];
}

function asUser(user: string, text: string, key: string): Command {
  return { file: 'sh', args: wordsOf(user, text, key).slice(1) };
}
