// Most readers treat a missing answer like an empty one. These wrap a host for the decisions that must not.
import { setTimeout as delay } from 'node:timers/promises';
import { Failure } from '../engine/failure';
import { withOverrides, type HostReader, type HttpOutcome } from '../engine/host';
import { isUnanswered, lines, readUnit } from '../hosts/ask';
import type { Runtime } from '../runtime/runtime';

const PAUSE_MS = 1000;
const DOWN = /ECONNREFUSED|EHOSTUNREACH/;

interface RetryOptions {
  /** An apiserver that does not run is no error: an interrupted run may have stopped it, or another check reports it. */
  readonly unlessDown?: boolean;
  readonly withinMs?: number;
}

/** A host that repeats a request until the API answers, for half a minute. Then the request throws the Failure "cluster-silent". */
export function requiringApi(
  host: HostReader,
  { unlessDown = false, withinMs = 30_000 }: RetryOptions = {},
): HostReader {
  return withOverrides(host, {
    request: async request => {
      const until = performance.now() + withinMs;
      for (;;) {
        const answer = await host.request(request);
        const reason = silenceOf(answer);
        if (reason === undefined || (unlessDown && DOWN.test(reason))) return answer;
        if (performance.now() >= until) {
          throw new Failure({
            code: 'cluster-silent',
            message: `The API does not answer a request for ${new URL(request.url).pathname}.`,
            hint: 'Check the apiserver and its load (`kube-el7-install doctor` on a master), and run the same command again.',
            seen: [reason],
          });
        }
        await delay(PAUSE_MS);
      }
    },
  });
}

function silenceOf(answer: HttpOutcome): string | undefined {
  if ('error' in answer) return answer.error;
  return answer.status === 429 || answer.status >= 500 ? `the apiserver answers ${answer.status}` : undefined;
}

/** A host for listing containers. If a query fails although the runtime is active, it throws the Failure "runtime-silent". */
export function requiringRuntime(
  host: HostReader,
  { name, unit }: Pick<Runtime, 'name' | 'unit'>,
  /** Other errors pass: on a host that was never a node, the runtime may have no client or no interface for pods. */
  { onlyTimeouts = false } = {},
): HostReader {
  return withOverrides(host, {
    query: async (command, options) => {
      const result = await host.query(command, options);
      const passes = onlyTimeouts ? !isUnanswered(result) : result.code === 0;
      if (passes || (await readUnit(host, unit)).active !== 'active') return result;
      throw new Failure({
        code: 'runtime-silent',
        message: `${name} is active, but does not list its containers, so some may still run.`,
        hint: `See \`journalctl -u ${unit}\`, restart it if it hangs, and run the same command again.`,
        seen: lines(result.stderr).slice(-3),
      });
    },
  });
}
