import { parseObject } from '../engine/json';
import type { Abilities } from '../runtime/puller';
import { DIGEST, digestOf } from './manifest';
import { isSuccess, refusal, type Answer } from './refusal';

/** Requests a manifest by its tag or digest. */
type Ask = (what: string, method?: 'HEAD') => Promise<Answer>;

const HEAD = 'Let the registry, or the proxy in front of it, answer HEAD like GET.';

const PUSH_AGAIN =
  'Push it to the registry again, or clear the cache that serves it. A proxy in front of the registry must not change its answers.';

const UNKNOWN = ['DENIED', 'MANIFEST_UNKNOWN', 'NAME_UNKNOWN'];

/** The answer that the runtime gets for a tag. For docker, HEAD counts only if it returns a digest; if that cannot be fetched, the tag is requested again. */
export async function answerFor(ask: Ask, tag: string, docker: Abilities, copies: boolean): Promise<Answer> {
  if (!(docker.byDigest || docker.needsHead)) return ask(tag);
  const head = await ask(tag, 'HEAD').catch(async (error: unknown) => {
    if (!(await ask(tag).then(isSuccess, () => false))) throw error;
    const why = String(error).replace(/^[^]*\((.*)\)$|^Error: /, '$1');
    const what = `it answers GET, but not HEAD, which ${docker.name} sends first (${why})`;
    throw refusal('registry', what, HEAD);
  });
  if (docker.needsHead) {
    const digest = isSuccess(head) && !copies ? digestIn(head) : undefined;
    const size = Number(head.headers['content-length']);
    const named = digest === undefined ? undefined : await byDigest(ask, digest, size, docker);
    if (named !== undefined && named.status !== 404) return named;
    const found = await ask(tag);
    if (named !== undefined && isSuccess(found)) {
      const reason = `the registry has its manifest by its tag, but answers 404 for its digest, which ${docker.name} requests`;
      throw refusal('image', reason, PUSH_AGAIN);
    }
    if (isSuccess(head) || head.status === 405 || !isSuccess(found)) return found;
    throw refusal(
      'image',
      `the registry answers ${head.status} to HEAD for its manifest, and ${docker.name} does not fall back to GET`,
      HEAD,
    );
  }
  const described = isSuccess(head) && digestIn(head) !== undefined ? head : await ask(tag);
  const digest = digestIn(described);
  if (!isSuccess(described) || digest === undefined) return described;
  const missing = ['Content-Type', 'Content-Length'].find(
    name => (described.headers[name.toLowerCase()] ?? '') === '',
  );
  if (missing !== undefined) {
    throw refusal(
      'image',
      `the registry returns its manifest without ${missing}, which ${docker.name} requires`,
      'Check the proxy in front of the registry: a proxy that compresses responses removes their length. Satellite and Katello releases before 2022 do not send it: update them.',
    );
  }
  // docker only logs it if the manifest of a tag has another digest (moby distribution, manifestStore.Get).
  const found = await ask(digest);
  return isSuccess(found) || !isUnknown(found) ? found : ask(tag);
}

/** Requests a manifest by its digest, and verifies it. Only containerd also compares its size (containerd#2401, #3323). */
export async function byDigest(ask: Ask, digest: string, size: number, docker: Abilities): Promise<Answer> {
  const answer = await ask(digest);
  // The digest of schema 1 leaves out its signatures, and text that is not UTF-8 has lost its bytes.
  const isExact = parseObject(answer.body)?.['schemaVersion'] === 2 && !answer.body.includes('\ufffd');
  if (!isSuccess(answer) || !isExact) return answer;
  if (DIGEST.test(digest) && digestOf(answer.body) !== digest)
    throw refusal('image', `its manifest does not match its digest ${digest}`, PUSH_AGAIN);
  const length = Buffer.byteLength(answer.body);
  if (!docker.needsHead || Number.isNaN(size) || size === length) return answer;
  const reason = `its manifest has ${length} bytes, but the registry gives its size as ${size}, which ${docker.name} refuses`;
  throw refusal('image', reason, PUSH_AGAIN);
}

/** Docker parses errors without details as another type, for which it does not fall back to the tag (moby isNotFound; errcode.Errors UnmarshalJSON). */
function isUnknown({ body }: Answer): boolean {
  const errors = parseObject(body)?.['errors'];
  return (Array.isArray(errors) ? (errors as readonly unknown[]) : []).some(one => {
    const { code, detail } = Object(one) as { readonly code?: unknown; readonly detail?: unknown };
    return UNKNOWN.includes(String(code)) && detail !== undefined && detail !== null;
  });
}

function digestIn({ headers }: Answer): string | undefined {
  return headers['docker-content-digest']?.split('\n')[0];
}
