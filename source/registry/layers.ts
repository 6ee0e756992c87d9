import { list, object, parseObject, text } from '../engine/json';
import { Refusal, type Answer } from './refusal';

/** Requests a layer by its path: with HEAD, or only its first byte. */
type Ask = (path: string, part: 'HEAD' | 'first byte') => Promise<Answer>;

/**
 * Matches if this host cannot reach the storage to which a registry redirects. Timeouts and refusals do not count:
 * a cache may fetch the whole layer first, and a proxy may refuse only these requests.
 */
const NOT_STORED = /^it redirects to (?!.*(?:does not answer in time|which answers))/;

/** The layers that one registry has: Kubernetes' images share most of theirs. */
export class Layers {
  /** Undefined once it has not answered a request for one. */
  #there: Set<string> | undefined = new Set();

  /**
   * Whether the registry lacks a layer. Caches and some registries answer HEAD wrongly, so the layer's start is requested too.
   * Only 404 counts: a cache may be slow, a proxy may drop HEAD, and a registry may limit requests.
   */
  async lost(manifest: string, ask: Ask): Promise<string | undefined> {
    for (const layer of list(parseObject(manifest)?.['layers'])) {
      const path = `blobs/${text(object(layer)['digest'])}`;
      if (this.#there === undefined || this.#there.has(path)) continue;
      const first = await resultOf(ask(path, 'HEAD'));
      const second = first === 404 || isNotStored(first) ? await resultOf(ask(path, 'first byte')) : first;
      if (first === 404 && second === 404) return `answers 404 to ${path}`;
      if (isNotStored(second)) throw second;
      if (typeof first !== 'number' || first === 429) this.#there = undefined;
      this.#there?.add(path);
    }
    return undefined;
  }
}

async function resultOf(asked: Promise<Answer>): Promise<number | Refusal> {
  try {
    return (await asked).status;
  } catch (error) {
    if (error instanceof Refusal) return error;
    throw error;
  }
}

function isNotStored(result: number | Refusal): result is Refusal {
  return typeof result !== 'number' && NOT_STORED.test(result.problem.message);
}
