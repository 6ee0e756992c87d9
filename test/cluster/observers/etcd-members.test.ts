import { describe, expect, it } from 'vitest';
import type { MemberStatus } from '../../../source/engine/event';
import type { HttpOutcome } from '../../../source/engine/host';
import { etcdMembers } from '../../../source/cluster/observers/etcd-members';
import { FakeHost } from '../../support/fake-host';

const MASTERS = [
  { hostname: 'master1', address: '10.0.0.1' },
  { hostname: 'master2', address: '10.0.0.2' },
  { hostname: 'master3', address: '10.0.0.3' },
] as const;
const MANIFEST = '/etc/kubernetes/manifests/etcd-init.yaml';
const REFUSED = 'connect ECONNREFUSED';
const answer = (body: string, status = 200): HttpOutcome => ({
  status,
  headers: {},
  body,
  roundTripMs: 1.234,
});
const metrics = (lines: Readonly<Record<string, string>>): string =>
  `# HELP etcd_server_is_leader Whether or not this member is a leader. 1 if is, 0 otherwise.\n${Object.entries(
    lines,
  )
    .map(([name, value]) => `${name} ${value}\n`)
    .join('')}`;
/** The format of etcd 3.4.23: IDs exceed JavaScript's safe integers; false or empty fields are omitted. */
const listed = (name: string, number: number, learner = false): string =>
  `{"id":685909019456675990${number},"peerURLs":["https://10.0.0.${number}:2380"]${
    learner ? ',"isLearner":true' : ''
  }${name === '' ? '' : `,"name":"${name}","clientURLs":["https://10.0.0.${number}:2379"]`}}`;

/** A host with an etcd manifest, on which only the given endpoints answer. */
function host(state: {
  readonly health?: Readonly<Record<number, HttpOutcome>>;
  readonly metrics?: Readonly<Record<number, Readonly<Record<string, string>>>>;
  readonly members?: readonly string[];
}): FakeHost {
  return new FakeHost({ [MANIFEST]: 'kind: Pod' }).respond(
    /^https:\/\/10\.0\.0\.\d:238[01]\//,
    ({ url, certFile }) => {
      expect(certFile, url).toBe('/etc/kubernetes/pki/etcd/healthcheck-client.crt');
      const number = Number(/10\.0\.0\.(\d)/.exec(url)?.[1]);
      const health = state.health?.[number];
      if (health === undefined) return { error: REFUSED };
      if (url.endsWith(':2381/health')) return health;
      if (url.endsWith(':2381/metrics')) return answer(metrics(state.metrics?.[number] ?? {}));
      return url.endsWith(':2380/members') && state.members !== undefined
        ? answer(`[${state.members.join(',')}]\n`)
        : { error: REFUSED };
    },
  );
}

async function observed(
  on: FakeHost,
  masters: readonly (typeof MASTERS)[number][] = MASTERS,
): Promise<readonly MemberStatus[]> {
  const bodies = await etcdMembers(masters).observe(on);
  return bodies.flatMap(body => (body.type === 'member' ? [body.member] : []));
}

const HEALTHY = answer('{"health":"true"}');

describe('a member of etcd', () => {
  it.each([
    ['leader', { etcd_server_is_leader: '1', etcd_server_is_learner: '0' }],
    ['voter', { etcd_server_is_leader: '0', etcd_server_is_learner: '0' }],
    ['learner', { etcd_server_is_leader: '0', etcd_server_is_learner: '1' }],
    ['voter', { etcd_server_is_leader: '0' }],
  ])('is seen as %s by its metrics', async (role, lines) => {
    const sample = { ...lines, etcd_mvcc_db_total_size_in_bytes: '2.0992e+06' };
    const [status] = await observed(host({ health: { 1: HEALTHY }, metrics: { 1: sample } }), [MASTERS[0]]);
    expect(status).toEqual({
      name: 'master1',
      address: '10.0.0.1',
      role,
      healthy: true,
      roundTripMs: 1.2,
      databaseBytes: 2_099_200,
    });
  });

  it('is unhealthy if its health endpoint says so', async () => {
    const [status] = await observed(host({ health: { 1: answer('{"health":"false"}', 503) } }), [MASTERS[0]]);
    expect(status).toMatchObject({
      healthy: false,
      lastError: 'it has no leader',
    });
  });

  it('is not said to have a leader if its metrics cannot be read', async () => {
    const on = host({ health: { 1: answer('{"health":"false"}', 503) } });
    const [status] = await observed(on.respond(/metrics$/, { error: REFUSED }), [MASTERS[0]]);
    expect(status?.lastError).toBe('it reports that it is unhealthy');
  });

  it('is absent before its manifest exists, and starting afterwards', async () => {
    expect(await observed(new FakeHost().respond(/./, { error: REFUSED }), [MASTERS[0]])).toEqual([
      { name: 'master1', address: '10.0.0.1', role: 'absent', healthy: false },
    ]);
    expect(await observed(host({}), [MASTERS[0]])).toMatchObject([{ role: 'starting', lastError: REFUSED }]);
  });
});

describe('during a run', () => {
  const members = [listed('master1', 1), listed('master2', 2)];
  const both = { 1: HEALTHY, 2: HEALTHY };
  const ledBy = (leader: number) => ({ [leader]: { etcd_server_is_leader: '1' } });
  const first = { health: both, members, metrics: ledBy(1) };

  /** The roles in each round, and whether metrics were read for it. */
  async function rounds(...states: readonly Parameters<typeof host>[0][]): Promise<readonly string[]> {
    const observer = etcdMembers(MASTERS.slice(0, 2));
    const seen: string[] = [];
    for (const on of states.map(host)) {
      const roles = (await observer.observe(on)).map(body =>
        body.type === 'member' ? body.member.role : '',
      );
      seen.push(
        [...roles, ...(on.calls.some(({ what }) => what.endsWith('/metrics')) ? ['read'] : [])].join(' '),
      );
    }
    return seen;
  }

  it('the metrics of healthy voters are read in every fourth round', async () => {
    const next = { ...first, metrics: ledBy(2) };
    expect(await rounds(first, next, next, next, next)).toEqual([
      'leader voter read',
      ...Array<string>(3).fill('leader voter'),
      'voter leader read',
    ]);
  });

  it.each([
    ['a member is lost', first, { health: { 2: HEALTHY }, members, metrics: ledBy(2) }, 'voter leader read'],
    [
      'it is back',
      { ...first, health: { 1: HEALTHY } },
      { ...first, metrics: ledBy(2) },
      'voter leader read',
    ],
    [
      'one is added',
      { ...first, health: { 1: HEALTHY }, members: members.slice(0, 1) },
      first,
      'leader voter read',
    ],
  ])('they are read at once if %s', async (_, before, after, expected) => {
    expect((await rounds(before, after))[1]).toBe(expected);
  });

  it('they are read in every round while there is a learner', async () => {
    const learning = { ...first, members: [listed('master1', 1), listed('master2', 2, true)] };
    expect(await rounds(learning, learning)).toEqual(Array(2).fill('leader learner read'));
  });
});

describe('members on other masters', () => {
  const first = { 1: HEALTHY };

  it('are absent until etcd lists them, and starting from then until they have run', async () => {
    const members = [listed('master1', 1), listed('', 2, true)];
    expect(await observed(host({ health: first, members }))).toMatchObject([
      { name: 'master1', role: 'voter' },
      { name: 'master2', role: 'starting', healthy: false, lastError: REFUSED },
      { name: 'master3', role: 'absent', healthy: false },
    ]);
  });

  it('are no voters while etcd lists them as learners, whatever their own metric says', async () => {
    const members = [listed('master1', 1), listed('master2', 2, true)];
    const metrics = { 2: { etcd_server_is_leader: '0', etcd_server_is_learner: '0' } };
    const statuses = await observed(host({ health: { ...first, 2: HEALTHY }, metrics, members }));
    expect(statuses[1]?.role).toBe('learner');
  });

  it('keep their role while they do not answer', async () => {
    const members = [listed('master1', 1), listed('master2', 2), listed('master3', 3, true)];
    expect(
      (await observed(host({ health: first, members }))).map(({ role, healthy }) => [role, healthy]),
    ).toEqual([
      ['voter', true],
      ['voter', false],
      ['learner', false],
    ]);
  });

  it('are listed by another member if the local one is down', async () => {
    const members = [listed('master1', 1), listed('master2', 2)];
    const statuses = await observed(host({ health: { 2: HEALTHY }, members }));
    expect(statuses.map(({ role }) => role)).toEqual(['voter', 'voter', 'absent']);
  });

  it('show how far a learner is behind the leader', async () => {
    const statuses = await observed(
      host({
        health: { 1: HEALTHY, 2: HEALTHY },
        metrics: {
          1: {
            etcd_server_is_leader: '1',
            etcd_server_proposals_committed_total: '1.2345e+04',
            etcd_server_is_learner: '0',
          },
          2: {
            etcd_server_is_learner: '1',
            etcd_server_proposals_applied_total: '12000',
            etcd_server_is_leader: '0',
          },
        },
      }),
    );
    expect(statuses.map(({ lag }) => lag)).toEqual([undefined, 345, undefined]);
  });
});
