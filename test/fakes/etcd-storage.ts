import type { Command, HttpOutcome, HttpRequest } from '../../source/engine/host';
import { CURL_WITH_OLD_TLS } from '../support/el7';
import type { Answer, FakeHost } from '../support/fake-host';
import { answer, REFUSED } from '../support/http-answer';
import { hex, MASTERS, type FakeEtcd } from './etcd';
import { copyFields } from './state';

/** A member's database: the file size, the bytes in use, and the bytes left after a compaction. */
export interface Database {
  size: number;
  used: number;
  live: number;
}

export const QUOTA = 2_147_483_648;

/** /health of etcd 3.3, 3.4.13, 3.4.23 and 3.5.6: 3.4.16 and later can exclude alarms, 3.5 gives a reason. */
export type Release = '3.3.15' | '3.4.13' | '3.4.23' | '3.5.6';

/** The databases and alarms of a fake etcd. With an alarm, writes fail with etcd's errors, and all members report unhealthy. */
export class FakeEtcdStorage<Host extends FakeHost = FakeHost> {
  readonly alarms: { readonly memberID: string; readonly alarm: string }[] = [];
  readonly databases = new Map<string, Database>();
  /** By hostname: the hash of a member's data. */
  readonly hashes = new Map<string, number>();
  /** By hostname: the latest and the compact revision of a member that does not have the usual ones. */
  readonly revisions = new Map<string, () => readonly [number, number]>();
  /** What was written, refused, or done to etcd, in order. */
  readonly deeds: string[] = [];
  readonly #host: Host;
  readonly #etcd: FakeEtcd;

  constructor(
    host: Host,
    etcd: FakeEtcd,
    readonly release: Release,
  ) {
    this.#host = host;
    this.#etcd = etcd;
    for (const { hostname } of MASTERS) {
      this.databases.set(hostname, { size: 20_480, used: 20_480, live: 20_480 });
      this.hashes.set(hostname, 77);
    }
    host
      .respond(/:(2379|2381)\//, request => this.#asked(request))
      .answer(/etcdctl .* endpoint hashkv/, command => this.#hash(command))
      .answer(/etcdctl .* compact /, () => this.#compact())
      .answer(/etcdctl .* defrag/, command => this.#defragment(command))
      .answer(/^sh -c curl .*awk/s, ({ args }) => this.#room(args))
      .answer(/^curl .*DEACTIVATE/, ({ args }) => this.#clear(args))
      .answer(...CURL_WITH_OLD_TLS)
      .answer(/etcdctl .* member remove /, ({ args }) => this.#removed(args.at(-1) ?? ''))
      .answer(
        ({ file, args }) =>
          this.alarms.length > 0 && file === 'kubectl' && /patch|apply|delete/.test(args.join(' ')),
        () => ({ code: 1, stderr: `Error from server: etcdserver: ${this.#refusal}` }),
      );
  }

  take(other: FakeEtcdStorage<Host>): void {
    copyFields<FakeEtcdStorage<Host>>(this, other, 'alarms', 'databases', 'hashes');
  }

  raise(alarm: string, hostname: string | undefined): Host {
    const memberID = hostname === undefined ? '0' : this.#idOf(hostname);
    this.alarms.push({ memberID, alarm });
    return this.#host;
  }

  /** The master's database is full of history. */
  fill(hostname: string, { live = 20_480 } = {}): Host {
    this.databases.set(hostname, { size: QUOTA + 4096, used: QUOTA, live });
    return this.#host;
  }

  #idOf(hostname: string): string {
    return this.#etcd.members.find(({ name }) => name === hostname)?.id ?? '0';
  }

  #nameAt(url: string): string {
    return this.#etcd.hostAt(/\/\/([\d.]+):/.exec(url)?.[1] ?? '');
  }

  get #refusal(): string {
    return this.alarms.some(({ alarm }) => alarm === 'CORRUPT')
      ? 'corrupt cluster'
      : 'mvcc: database space exceeded';
  }

  #asked({ url, method, certFile, body = '' }: HttpRequest): HttpOutcome {
    const { pathname, searchParams, port } = new URL(url);
    const name = this.#nameAt(url);
    if (certFile === undefined || !this.#etcd.listens(name, port)) return REFUSED;
    if (method === 'POST') return this.#gateway(pathname, body);
    if (pathname === '/health') return this.#health(searchParams.getAll('exclude'));
    const { size = 0, used = 0 } = this.databases.get(name) ?? {};
    const lines = {
      etcd_mvcc_db_total_size_in_bytes: size,
      etcd_mvcc_db_total_size_in_use_in_bytes: used,
      etcd_server_has_leader: this.#etcd.quorate ? 1 : 0,
      etcd_server_is_leader: this.#etcd.leader === name ? 1 : 0,
      etcd_server_is_learner: this.#etcd.members.find(one => one.name === name)?.learner === true ? 1 : 0,
      etcd_server_quota_backend_bytes: QUOTA,
    };
    return answer(
      Object.entries(lines)
        .map(([key, value]) => `${key} ${value}\n`)
        .join(''),
    );
  }

  #health(excluded: readonly string[]): HttpOutcome {
    const ignored = ['3.3.15', '3.4.13'].includes(this.release) ? [] : excluded;
    const alarm = this.alarms.find(one => !ignored.includes(one.alarm));
    const why = alarm !== undefined ? `ALARM ${alarm.alarm}` : this.#etcd.quorate ? '' : 'RAFT NO LEADER';
    const reason = this.release === '3.5.6' ? `,"reason":"${why}"` : '';
    const healthy = why === '';
    return answer(`{"health":"${String(healthy)}"${reason}}`, healthy ? 200 : 503);
  }

  #gateway(path: string, body: string): HttpOutcome {
    const old = this.release === '3.3.15';
    if (!path.startsWith(old ? '/v3beta/' : '/v3/')) return answer('Not Found\n', 404);
    if (path.endsWith('/status')) return answer({ header: { revision: '4711' } });
    if (!path.endsWith('/alarm') || !this.#etcd.quorate) return { error: 'no answer within 5 s' };
    if (!body.includes('"GET"')) throw new Error('only a probe asks so');
    return answer({ header: {}, ...(this.alarms.length > 0 && { alarms: this.alarms }) });
  }

  #hash({ args }: Command): Answer {
    const name = this.#nameAt(args.join(' '));
    if (!this.#etcd.runs(name))
      return { code: 1, stderr: 'Failed to get the hash of endpoint: context deadline exceeded\n' };
    const [revision, compacted] = this.revisions.get(name)?.() ?? [4711, 4000];
    if (Number(/--rev=(\d+)/.exec(args.join(' '))?.[1] ?? revision) <= compacted)
      return {
        code: 1,
        stderr:
          'Failed to get the hash of endpoint x (etcdserver: mvcc: required revision has been compacted)\n',
      };
    const [memberId, hash] = [this.#idOf(name), this.hashes.get(name) ?? 0];
    return `[{"Endpoint":"x","HashKV":{"header":{"member_id":${memberId},"revision":${revision}},"hash":${hash},"compact_revision":${compacted}}}]\n`;
  }

  #compact(): Answer {
    this.deeds.push('compact');
    if (this.alarms.some(({ alarm }) => alarm === 'CORRUPT'))
      return { code: 1, stderr: 'Error: etcdserver: corrupt cluster' };
    for (const one of this.databases.values()) one.used = one.live;
    return {};
  }

  #defragment({ args }: Command): Answer {
    const name = this.#nameAt(args.join(' '));
    this.deeds.push(`defrag ${name}`);
    const one = this.databases.get(name);
    if (one !== undefined) one.size = one.used;
    return {};
  }

  #room(args: readonly string[]): Answer {
    const { size = 0 } = this.databases.get(this.#nameAt(args.join(' '))) ?? {};
    return size < 0.95 * QUOTA
      ? `${size} bytes of a quota of ${QUOTA}\n`
      : { code: 1, stdout: `${size} bytes of a quota of ${QUOTA}\n` };
  }

  #clear(args: readonly string[]): Answer {
    const body = JSON.parse(args[args.indexOf('--data') + 1] ?? '') as Record<'memberID' | 'alarm', string>;
    const at = this.alarms.findIndex(one => one.memberID === body.memberID && one.alarm === body.alarm);
    if (at < 0) return {};
    this.alarms.splice(at, 1);
    this.deeds.push(`clear ${body.alarm}`);
    return {};
  }

  #removed(id: string): Answer {
    const name = this.#etcd.members.find(one => hex(one.id) === id)?.name ?? '';
    this.deeds.push(`remove ${name}`);
    this.#etcd.members = this.#etcd.members.filter(one => hex(one.id) !== id);
    return {};
  }
}
