import { until } from '../lab/lab';
import type { Lab, LabHost } from '../lab/lab';
import { authorize, know, siteKey } from '../lab/scenarios/ssh-keys';
import { complaint, freshHost, install } from '../lab/scenarios/support';
import { ask, keysOf, lacking, look, readyNodes } from './cluster-view';
import type { Figure } from './figures';
import { goals } from './goals';
import { byScript, WAIT_FOR_NODES, type Adder, type Role } from './script';

const LIMIT_MS = 15 * 60_000;
const POLL_MS = 250;

/** Makes a cluster of one master behind a VIP. */
type Side = (lab: Lab, first: LabHost) => Promise<Adder>;
/** Seconds from the start of the command. */
type Times = Readonly<Record<'ready' | 'end', number>>;

const installer: Side = async (lab, first) => {
  const succeed = async (words: string): Promise<void> => {
    const failed = complaint(await install(first, `${words} --yes --output json`));
    if (failed !== '') throw new Error(failed);
  };
  await succeed(`--vip ${lab.vip.address}`);
  return (role, { name }) =>
    succeed(`${role === 'worker' ? 'nodes' : 'masters'} add ${name} --ssh --ssh-key ${siteKey}`);
};

const script: Side = async (lab, first) => {
  const join = await byScript(lab, first);
  await first.succeed(WAIT_FOR_NODES, { timeoutMs: LIMIT_MS });
  return join;
};

/** A master also needs a healthy apiserver, and its etcd member must vote. */
async function becomesReady(first: LabHost, role: Role, host: LabHost): Promise<void> {
  const keys = keysOf(first);
  const missing = async (): Promise<string> => {
    if (role === 'master') return lacking(await look([first, host], keys), 2);
    const ready = readyNodes(await ask(`https://${first.address}:6443/api/v1/nodes`, keys.api));
    return ready.includes(host.name) ? '' : 'its node';
  };
  await until(
    `${host.name} to be Ready`,
    LIMIT_MS,
    async () => {
      const lacks = await missing();
      if (lacks !== '') throw new Error(lacks);
    },
    POLL_MS,
  );
}

async function round(lab: Lab, side: Side): Promise<Readonly<Record<Role, Times>>> {
  const first = await freshHost(lab, 'master1');
  const add = await side(lab, first);
  const timed = async (role: Role, name: string): Promise<Times> => {
    const host = await lab.original(name);
    await host.reset();
    await host.boot();
    await authorize(first, host);
    await know(first, host);
    const started = Date.now();
    const seconds = (): number => (Date.now() - started) / 1000;
    const [ready, end] = await Promise.all([
      becomesReady(first, role, host).then(seconds),
      add(role, host).then(seconds),
    ]);
    console.log(`${name}: Ready after ${ready.toFixed(1)} s, end after ${end.toFixed(1)} s`);
    return { ready, end };
  };
  return { worker: await timed('worker', 'worker1'), master: await timed('master', 'master2') };
}

/** Compares `nodes add` and `masters add --ssh` with a script of yum and kubeadm over ssh, in turns on blank hosts. */
export async function newHosts(lab: Lab, rounds: number): Promise<Figure[]> {
  const ours: Awaited<ReturnType<typeof round>>[] = [];
  const theirs: typeof ours = [];
  for (let index = 1; index <= rounds; index += 1) {
    console.log(`new hosts, ${index} of ${rounds}: the script, then the installer`);
    theirs.push(await round(lab, script));
    ours.push(await round(lab, installer));
  }
  const figure = (title: string, role: Role, moment: keyof Times): Figure => ({
    title,
    unit: 's',
    ours: ours.map(one => one[role][moment]),
    anchor: { title: 'script', values: theirs.map(one => one[role][moment]) },
  });
  return [
    { ...figure('a worker, from blank to Ready', 'worker', 'ready'), goal: goals.worker },
    figure('a worker, to the end of the command', 'worker', 'end'),
    { ...figure('a master, from blank to Ready', 'master', 'ready'), goal: goals.master },
    figure('a master, to the end of the command', 'master', 'end'),
  ];
}
