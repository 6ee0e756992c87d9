// A result is ok only if it was seen. Each check and each examination of doctor runs on a healthy host, and then
// once more for each way in which one of its reads can go wrong. None of these runs may be ok.
import { readdirSync, readFileSync } from 'node:fs';
import { beforeAll, expect, it, vi } from 'vitest';
import { clusterOf } from '../../source/cluster/record/read-cluster';
import { EXAMINATIONS, resultOf } from '../../source/commands/doctor';
import { askCluster, type ClusterView } from '../../source/commands/doctor/cluster';
import type { Examination } from '../../source/commands/doctor/examination';
import { latency } from '../../source/commands/doctor/examinations/members';
import { stackedMembers } from '../../source/commands/doctor/examinations/stacked-members';
import { messageOf } from '../../source/engine/failure';
import type { HostReader, HttpRequest } from '../../source/engine/host';
import { runCheck } from '../../source/preflight/run-check';
import { CHECKS, first, WITHOUT_ROW } from './checks';
import { NOT_EVIDENCE } from './not-evidence';
import { withheld, type Fault } from './withheld';

/** Runs with a fault. Returns what is not ok, and the faults that could have happened. */
type Trial = (
  fault?: Fault,
) => Promise<{ readonly problems: readonly string[]; readonly possible: readonly Fault[] }>;

const needed = new Set<object | undefined>();

// Some checks repeat a request for half a minute. Each look at the clock ends such a wait.
beforeAll(() => {
  let now = performance.now();
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (now += 31_000));
  return () => clock.mockRestore();
});

async function expectEvidence(id: string, trial: Trial): Promise<void> {
  const { problems, possible } = await trial();
  expect(problems, 'on the healthy host').toEqual([]);
  expect(possible, 'what it reads').not.toEqual([]);
  const exceptionFor = ({ read, how }: Fault) =>
    NOT_EVIDENCE.find(one => one.of.test(id) && one.read.test(read) && one.how.includes(how));
  // A fault with an exception is tried only until that has been needed once.
  const faults = possible.filter(fault => !needed.has(exceptionFor(fault)));
  const results = await Promise.all(faults.map(trial));
  const unnoticed = faults.filter((fault, at) => {
    if (results[at].problems.length > 0) return false;
    const exception = exceptionFor(fault);
    if (exception !== undefined) needed.add(exception);
    return exception === undefined;
  });
  expect(
    unnoticed.map(({ read, how }) => `${read}: ${how}`),
    'ok, although',
  ).toEqual([]);
}

/** A request fails on all masters together: for a check, any of them may answer. */
function pathOf({ url }: HttpRequest): string {
  return url.replace(/\/\/[^/:]+/, '//*');
}

const rows = Object.entries(CHECKS).flatMap(([file, all]) =>
  all.flatMap(([made, ...hosts]) => {
    const checkOf = (host: HostReader) => (typeof made === 'function' ? made(host) : made);
    return hosts.map(host => [checkOf(host).id, file, checkOf, host] as const);
  }),
);

it.concurrent.each(rows)('the check %s of %s', (id, _, checkOf, healthy) =>
  expectEvidence(id, async fault => {
    const { host, possible } = withheld(healthy, pathOf, fault);
    const problems = await runCheck(checkOf(host), host).then(
      found => found.filter(({ level }) => level !== 'ok').map(({ message }) => message),
      (error: unknown) => [messageOf(error)],
    );
    return { problems, possible: possible() };
  }),
);

/** For doctor, each master has to answer about itself. */
function serverAndPathOf(request: HttpRequest): string {
  return /\d\/(?:metrics|healthz?|version)$/.test(request.url) ? request.url : pathOf(request);
}

/** doctor asks for these once. They are the evidence of the examinations that use them. */
const SHARED: Partial<Record<keyof ClusterView, RegExp>> = {
  nodes: /\/nodes$/,
  pods: /\/pods$/,
  silence: /\/nodes\/master1$/,
  metrics: /\/metrics$/,
};

const examinations = [...EXAMINATIONS.map(one => (one.id === 'latency' ? latency(0) : one)), stackedMembers];
const record = await clusterOf(first);

it.concurrent.each(examinations.map(one => [one.id, one] as const))('the examination %s', (id, examination) =>
  expectEvidence(`doctor ${id}`, async fault => {
    const [own, shared] = [withheld(first, serverAndPathOf, fault), withheld(first, serverAndPathOf, fault)];
    const used = new Set<keyof ClusterView>();
    const get = (cluster: ClusterView, part: keyof ClusterView) => (used.add(part), cluster[part]);
    const run: Examination['run'] = (host, cluster) => examination.run(host, new Proxy(cluster, { get }));
    const cluster = askCluster(shared.host, record, new Date());
    const never = new Promise<string>(() => undefined);
    const { findings, unexamined } = await resultOf({ ...examination, run }, own.host, cluster, never);
    const isUsed = ({ read }: Fault) => [...used].some(part => SHARED[part]?.test(read));
    return {
      problems: unexamined
        ? [unexamined.reason]
        : findings.filter(({ level }) => level !== 'ok').map(({ message }) => message),
      possible: [...own.possible(), ...shared.possible().filter(isUsed)],
    };
  }),
);

/** A definition of a check. One without a parameter for the host reads nothing. */
const DEFINITION = /(?<!\w|[\w)]\.|function )check\((?![^\n]*, \(\) =>)|: Check = \{/g;

it('the table has every check', () => {
  const defined = readdirSync('source', { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.ts'))
    .map(file => [file, readFileSync(`source/${file}`, 'utf8').match(DEFINITION)?.length ?? 0] as const)
    .filter(([, count]) => count > 0);
  const listed = [
    ...Object.entries(CHECKS).map(([file, all]) => [file, all.length] as const),
    ...Object.entries(WITHOUT_ROW).map(([file, [count]]) => [file, count] as const),
  ];
  expect(Object.fromEntries(listed)).toEqual(Object.fromEntries(defined));
});

it('every exception is needed', () => {
  expect(NOT_EVIDENCE.filter(one => !needed.has(one))).toEqual([]);
});
