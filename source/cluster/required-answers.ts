// Most readers treat a missing answer like an empty one. These wrap a host for the decisions that must not.
import { setTimeout as delay } from 'node:timers/promises';
import { Failure } from '../engine/failure';
import { withOverrides, type HostReader, type HttpOutcome } from '../engine/host';
import { systemClock, type Clock } from '../engine/watch';
import { isUnanswered, lines, readUnit } from '../hosts/ask';
import type { Runtime } from '../runtime/runtime';

const PAUSE_MS = 1000;
const DOWN = /ECONNREFUSED|EHOSTUNREACH/;
const LOST = /no answer within|ETIMEDOUT|ECONNRESET|socket hang up/;

/**
 * A host that repeats a request to etcd or the API once if it is lost or refused as busy: one such request says nothing about the cluster.
 * What has failed twice is not repeated until it has answered, so a master that is off costs only one more timeout.
 */
export function askingTwice(host: HostReader, clock: Clock = systemClock): HostReader {
  const failing = new Set<string>();
  const isLost = (answer: HttpOutcome) =>
    'error' in answer ? LOST.test(answer.error) : isBusy(answer.status);
  return withOverrides(host, {
    request: async request => {
      const { url, certFile, trust, firstLine } = request;
      let answer = await host.request(request);
      // Registries and port scans have their own rules, and a watch may end without an answer.
      if (certFile === undefined || trust !== undefined || firstLine) return answer;
      if (isLost(answer) && !failing.has(url)) {
        await clock.sleep(PAUSE_MS);
        answer = await host.request(request);
      }
      if (isLost(answer)) failing.add(url);
      else failing.delete(url);
      return answer;
    },
  });
}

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
  return isBusy(answer.status) ? `the apiserver answers ${answer.status}` : undefined;
}

function isBusy(status: number): boolean {
  return status === 429 || status >= 500;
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

/** Whether the runtime is active, but does not list its containers in time. It often still answers other requests then. */
export async function isHanging(host: HostReader, runtime: Runtime): Promise<boolean> {
  return runtime.containers.ofPods(requiringRuntime(host, runtime, { onlyTimeouts: true })).then(
    () => false,
    (error: unknown) => error instanceof Failure && error.report.code === 'runtime-silent',
  );
}
