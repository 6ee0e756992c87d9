import { X509Certificate } from 'node:crypto';
import type { HttpOutcome, HttpRequest } from '../../source/engine/host';
import { clientCertificate } from '../../source/formats/kubeconfig';
import type { FakeHost } from '../support/fake-host';
import { answer } from '../support/http-answer';
import { MASTERS } from './etcd';
import type { FakeMastersDaemon } from './masters-daemon';

const PKI = '/etc/kubernetes/pki';
const MANIFESTS = '/etc/kubernetes/manifests';
const print = (pem: string): X509Certificate => new X509Certificate(pem);
const hasEnded = (pem: string): boolean => Date.parse(print(pem).validTo) < Date.now();

/**
 * The servers of three masters, and the VIP between them. They present certificates like real ones: etcd the current file, the apiserver the file from
 * when its manifest last changed. Expired certificates are rejected, and apiservers need two etcd members.
 */
export class FakeControlPlane {
  /** Masters whose files are read from their disks, not from the copies stored here. */
  readonly disks = new Map<string, FakeHost>();
  /** The master with the VIP, and each apiserver start with the master that had the VIP then. */
  vip = 'master1';
  readonly starts: string[] = [];
  /** After a reboot, a kubelet with an expired certificate does not start, and neither does its etcd. */
  rebooted = false;
  readonly #running = new Map<string, { readonly manifest: string; readonly certificate: string }>();
  readonly #handed = new Set<string>();
  readonly #host: FakeHost;
  readonly #daemon: FakeMastersDaemon;

  constructor(host: FakeHost, daemon: FakeMastersDaemon) {
    this.#host = host;
    this.#daemon = daemon;
    for (const { hostname } of MASTERS) this.#look(hostname);
    host
      .answer(/^systemctl /)
      .answer(/^test -w /)
      .answer(/^kubectl .* create .*\/hand-vip-over-/, ({ args }) => this.#handOver(args.at(-1) ?? ''))
      .answer(/^kubectl .* delete job\/kube-el7-install-hand-vip-over-/)
      .respond(/\/jobs\/kube-el7-install-hand-vip-over-/, ({ url }) =>
        this.#handed.has(url.replace(/^.*-/, '')) ? answer('{"status":{"succeeded":1}}') : answer('', 404),
      )
      .respond(/\/pods\/(?:kube|keepalived)-/, ({ url }) => this.#pod(url))
      .respond(
        request => this.#refusal(request) !== undefined,
        request => ({ error: this.#refusal(request) ?? '' }),
      );
  }

  take(other: FakeControlPlane): void {
    this.vip = other.vip;
  }

  /** Makes the API list the apiservers' pods with these tags, in the order of the masters. */
  apiserversOf(...tags: readonly string[]): void {
    const items = MASTERS.map(({ hostname: nodeName }, at) => ({
      spec: { nodeName, containers: [{ image: `r:5000/kube-apiserver:${tags[at] ?? ''}` }] },
    }));
    this.#host.respond(/component%3Dkube-apiserver$/, answer(JSON.stringify({ items })));
  }

  /** A file on a master's disk. For another master, this is the stored file, which it applies at once. */
  disk(hostname: string, path: string): string {
    if (hostname === this.#daemon.here.hostname) return this.#host.text(path) ?? '';
    return this.disks.get(hostname)?.text(path) ?? this.#daemon.kept(hostname, path);
  }

  #look(hostname: string): { readonly certificate: string } {
    const manifest = this.disk(hostname, `${MANIFESTS}/kube-apiserver.yaml`);
    const before = this.#running.get(hostname);
    if (before?.manifest === manifest) return before;
    const now = { manifest, certificate: this.disk(hostname, `${PKI}/apiserver.crt`) };
    this.#running.set(hostname, now);
    if (before !== undefined) this.starts.push(`${hostname}, the VIP on ${this.vip}`);
    return now;
  }

  /** Why a TLS handshake fails, or why the server does not answer after it. */
  #refusal({ url, certFile, shows }: HttpRequest): string | undefined {
    const { hostname: address, port } = new URL(url);
    const name = MASTERS.find(one => one.address === address)?.hostname;
    if (name === undefined) return undefined;
    const member = (one: string): string => this.disk(one, `${PKI}/etcd/server.crt`);
    const certificate = port === '6443' ? this.#look(name).certificate : member(name);
    if (this.rebooted && hasEnded(member(name))) return 'connect ECONNREFUSED';
    if (hasEnded(certificate)) return 'certificate has expired';
    if (shows !== undefined && print(certificate).fingerprint256 !== shows)
      return 'it shows another certificate';
    const client = certFile && (this.#host.text(certFile) ?? '');
    if (client !== undefined && hasEnded(clientCertificate(client)?.toString() ?? client))
      return 'alert certificate expired';
    const all = MASTERS.filter(({ hostname }) => member(hostname) !== '');
    const members = all.filter(({ hostname }) => !hasEnded(member(hostname)));
    const needsQuorum = port === '6443' || (port === '2379' && this.rebooted);
    return needsQuorum && members.length <= all.length / 2 ? 'no answer in time' : undefined;
  }

  #handOver(path: string): object {
    const name = path.replace(/^.*-(master\d)\.yaml$/, '$1');
    if (this.vip === name) this.vip = MASTERS.find(({ hostname }) => hostname !== name)?.hostname ?? '';
    this.#handed.add(name);
    return {};
  }

  #pod(url: string): HttpOutcome {
    const [, pod = '', hostname = ''] = /\/pods\/(.*)-(master\d)$/.exec(url) ?? [];
    const manifest = this.disk(hostname, `${MANIFESTS}/${pod}.yaml`);
    return answer(`${JSON.stringify(manifest)}"type":"Ready","status":"True"`);
  }
}
