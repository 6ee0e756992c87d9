import type { HttpOutcome } from '../../source/engine/host';
import type { Lease } from '../../source/steps/shared/lease-object';
import type { FakeHost } from '../support/fake-host';
import { answer } from '../support/http-answer';
import { merged } from '../support/merge-patch';

const URLS = /\/(leases|configmaps)\/kube-el7-install-renewal$/;

/** A stand-in for the lease in the API of all masters. Like an apiserver, it refuses a write with an outdated version. */
export class FakeLease {
  object: Lease | undefined;
  /** The path of the latest write. */
  path = '';
  isUp: (address: string) => boolean = () => true;
  /** Replaces the answer to a write; `store` performs it. */
  onWrite: (store: () => HttpOutcome) => HttpOutcome = store => store();
  /** Called before each read: what other masters do meanwhile. */
  meanwhile: () => void = () => undefined;
  #version = 0;

  /** Lets a host read, write and delete it. */
  serve<Served extends FakeHost>(host: Served): Served {
    return host
      .respond(URLS, ({ url }) => {
        this.meanwhile();
        if (!this.isUp(new URL(url).hostname)) return { error: 'connect ECONNREFUSED' };
        return this.object === undefined ? answer({}, 404) : answer(this.object);
      })
      .accept((path, patch) => (URLS.test(path) ? this.onWrite(() => this.#store(path, patch)) : undefined))
      .answer(/^kubectl .* delete \w+\/kube-el7-install-renewal /, ({ args }) => {
        // Without a server, kubectl asks the first master.
        const server = /--server=https:\/\/([\d.]+)/.exec(args.join(' '))?.[1] ?? '10.0.0.1';
        if (!this.isUp(server)) return { code: 1, stderr: 'Unable to connect to the server' };
        this.object = undefined;
        return {};
      });
  }

  /** "upgrade on master2" */
  get holder(): string | undefined {
    const { metadata, spec, data } = this.object ?? {};
    return (
      metadata && `${metadata.annotations?.['kube-el7-install/command']} on ${(spec ?? data)?.holderIdentity}`
    );
  }

  /** Another run takes or renews it. */
  hold(command = 'upgrade', holderIdentity = 'master2'): void {
    const annotations = { 'kube-el7-install/command': command };
    const spec = { holderIdentity, acquireTime: '2026-12-21T10:02:03.000000Z' };
    this.object = { metadata: { annotations, resourceVersion: String((this.#version += 1)) }, spec };
  }

  #store(path: string, patch: object): HttpOutcome {
    const { kind, metadata } = patch as Partial<Lease> & { kind?: string };
    if (this.object === undefined && kind === undefined) return answer({}, 404);
    const version = metadata?.resourceVersion;
    if (version !== undefined && version !== this.object?.metadata.resourceVersion) return answer({}, 409);
    const next = merged(this.object, patch);
    if (JSON.stringify(next) !== JSON.stringify(this.object))
      this.object = merged(next, { metadata: { resourceVersion: String((this.#version += 1)) } }) as Lease;
    this.path = path;
    return answer({});
  }
}
