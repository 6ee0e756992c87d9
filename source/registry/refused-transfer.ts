import type { StreamAnswer } from '../hosts/stream-request';
import { errorText, isPage, PROJECT, Refusal, refusal, whenAgain } from './refusal';
import { Setback, TRANSFERS } from './retries';

/** Why registries refuse a push. Their statuses for one cause differ, so their words count first. */
interface Cause {
  readonly words?: RegExp;
  readonly statuses?: readonly number[];
  readonly means: string;
  readonly fix: string;
  /** No other image can be pushed either. */
  readonly whole?: true;
}

const CAUSES: readonly Cause[] = [
  {
    words: /\bquota\b|exceed the configured upper limit|storage limit/i,
    means: 'its quota is used up',
    fix: 'Raise the quota of the project, or delete images there and run its garbage collection.',
    whole: true,
  },
  {
    // distribution passes on the error of its file system: 28 is ENOSPC.
    words: /no space left|insufficient storage|"Err": ?28\b/i,
    statuses: [507],
    means: 'its storage is full',
    fix: "Free some space on the registry's disk, or enlarge it.",
    whole: true,
  },
  {
    words: /immutab|cannot be overwritten|does not allow updating/i,
    means: 'the tag is immutable',
    fix: 'Delete the tag in the registry, or exempt it from the rule that protects it.',
  },
  {
    words: /project \S+ (?:not found|does not exist)/i,
    means: 'the project does not exist',
    fix: 'Create the project in the registry, or name an existing one in DOCKER_REGISTRY.',
    whole: true,
  },
  {
    words: /NAME_INVALID|invalid repository name/i,
    means: 'it does not accept the name',
    fix: PROJECT,
  },
  {
    words: /NAME_UNKNOWN|repository (?:\S+ )?not found/i,
    means: 'the repository does not exist',
    fix: 'Create it first: this registry, like Amazon ECR, creates none on a push. `kube-el7-install images list` shows all names.',
  },
  {
    words: /proxy project|deploying to groups/i,
    means: 'it is a cache or a group of other registries',
    fix: 'Push to the registry behind it, or to a project that stores images itself.',
    whole: true,
  },
  {
    words: /read.?only (?:mode|file system)|(?:registry|repository|system) is read.?only/i,
    statuses: [405],
    means: 'it is read-only',
    fix: 'If it is in maintenance, wait for the end of that. If it is a cache, push to the registry behind it.',
    whole: true,
  },
  {
    statuses: [413],
    means: 'a layer is too large for it',
    fix: 'Raise the limit of the proxy in front of the registry (nginx: client_max_body_size 0).',
  },
  {
    words: /MANIFEST_INVALID/,
    statuses: [415],
    means: "it does not accept the image's format",
    fix: 'Update the registry, or let it accept OCI images and those of docker.',
  },
  {
    words: /DIGEST_INVALID|SIZE_INVALID/,
    means: 'it has not received what was sent',
    fix: "Check the proxy in front of the registry, which must not change uploads, and the registry's storage.",
  },
];

/** What was asked for. */
export interface Transfer {
  /** "to a push" */
  readonly to: string;
  /** "kube/etcd" */
  readonly repository: string;
  /** The host that has answered, if it is not the registry's. */
  readonly other: string | undefined;
  readonly pushes: boolean;
}

const LONGEST_BODY = 65_536;

/** Why a registry refuses a download or an upload; a Setback if another attempt may succeed. */
export async function refusedTransfer(answer: StreamAnswer, transfer: Transfer): Promise<Refusal> {
  const { to, repository, other, pushes } = transfer;
  const { status, headers } = answer;
  const body = await startOf(answer);
  const registry = pushes ? 'the registry' : 'the source';
  const who = other === undefined ? registry : `${registry} redirects to ${other}, which`;
  const message = `${who} answers ${status}${errorText({ body })} ${to}`;
  if (status === 429) {
    const fix = `It limits requests. Run the same command again ${whenAgain(answer)}: it continues.`;
    return new Setback({ message, fix, whole: true }, headers);
  }
  // The repository may have one of the words in its name.
  const words = isPage(answer) ? '' : body.replaceAll(repository, 'NAME');
  const cause =
    CAUSES.find(one => one.words?.test(words)) ?? CAUSES.find(one => one.statuses?.includes(status));
  if (pushes && cause !== undefined)
    return new Refusal({
      message: `${message}: ${cause.means}`,
      fix: cause.fix,
      whole: cause.whole ?? false,
    });
  if (/BLOB_UPLOAD_(?:UNKNOWN|INVALID)/.test(words)) {
    const fix = 'If the registry has several instances, give them the same storage and the same http.secret.';
    return new Setback({ message: `${message}: it has lost the upload`, fix, whole: true });
  }
  const fix = "Run the same command again; if that does not help, see the registry's log.";
  if (TRANSFERS.statuses.includes(status)) return new Setback({ message, fix, whole: true }, headers);
  if (status !== 401 && status !== 403) return refusal('image', message, fix);
  if (other !== undefined) {
    const fix = `The login is not given to another host. Name ${other} as the registry, or turn off the redirects to it.`;
    return refusal('registry', message, fix);
  }
  if (status === 403 && isPage(answer)) {
    const fix = 'Let the firewall or proxy pass the requests of this machine, also POST, PATCH and PUT.';
    return refusal('registry', `${message}, with a web page, as a firewall or a proxy does`, fix);
  }
  return refusal('access', message);
}

/** The start of an answer's text, as far as it arrives. */
async function startOf({ body }: StreamAnswer): Promise<string> {
  let text = '';
  try {
    for await (const chunk of body as AsyncIterable<Buffer>) {
      text += String(chunk);
      if (text.length > LONGEST_BODY) break;
    }
  } catch {
    // The status says enough.
  }
  return text;
}
