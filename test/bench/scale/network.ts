import { setTimeout as delay } from 'node:timers/promises';
import type { Host } from '../../../source/engine/host';
import { LEASE_NAME } from '../../../source/steps/shared/lease-object';
import { type FakeHost, CLAIMS } from '../../support/fake-host';

/** Makes stand-ins answer after a round trip, and counts those. */
export class Network {
  roundTrips = 0;

  constructor(private readonly roundTripMs: number) {}

  /** A host over ssh: every call is a round trip. */
  remote(host: FakeHost): Host {
    return this.#delayed(host, () => true);
  }

  /** The installer's host: its requests and its kubectl are round trips. */
  local(host: FakeHost): Host {
    return this.#delayed(
      host,
      asked => typeof asked === 'object' && (asked.url !== undefined || asked.file === 'kubectl'),
    );
  }

  #delayed(host: FakeHost, travels: (asked: string | { url?: string; file?: string }) => boolean): Host {
    const methods = [
      'read',
      'stat',
      'list',
      'query',
      'request',
      'write',
      'makeDirectory',
      'link',
      'remove',
      'merge',
      'execute',
    ];
    const delayed =
      (method: string) =>
      async (...args) => {
        if (travels(args[0])) {
          // The locks and the lease are checked and renewed by the time, not by the work.
          const isClaim = method === 'execute' && CLAIMS.test([args[0].file, ...args[0].args].join(' '));
          if (!isClaim && args[0].url?.includes(LEASE_NAME) !== true) this.roundTrips += 1;
          await delay(this.roundTripMs);
        }
        // The stand-in's record of calls would count as the installer's memory.
        host.calls.length = 0;
        return host[method](...args);
      };
    return {
      name: host.name,
      ...Object.fromEntries(methods.map(method => [method, delayed(method)])),
    } as Host;
  }
}
