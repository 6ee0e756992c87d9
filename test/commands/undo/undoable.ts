import { changesOn } from '../../../source/changes';
import { nextToUndo, readUndoRuns } from '../../../source/changes/undo/read';
import { UndoRecord, type UndoStore } from '../../../source/changes/undo/undo-record';
import { loadTargets } from '../../../source/commands/undo/state';
import type { Change } from '../../../source/engine/change';
import type { Step } from '../../../source/engine/step';
import { UNDO } from '../../../source/hosts/paths';
import { undoStages } from '../../../source/commands/undo/stages';
import { dockerRuntime } from '../../../source/runtime/docker';
import { EL7_FILES, el7Node, type El7Node } from '../../fakes/el7-node';
import { HostWith, type Answer, type FakeHost } from '../../support/fake-host';
import { offered } from '../../support/yum';
import { settingsWith } from '../../steps/node/el7';

/** Packages installed as dependencies. Another package may need one of them by the time of the undo. */
const WITH_THEM = ['socat', 'conntrack-tools'];

/** A fake EL7 host with the programs that undo uses, and its own undo record. */
export class Undoable extends HostWith<El7Node> {
  /** By package: the yum transaction that installed it. */
  readonly transactions = new Map<string, string>();
  needed: string | undefined;

  constructor(files: ConstructorParameters<typeof FakeHost>[0] = {}) {
    super({ ...EL7_FILES, ...files });
    el7Node(this);
    this.allowActions('stop', 'disable');
    this.answer(/^rpm -qa --qf %\{NAME\}\\n$/, () =>
      [...this.packages.keys()].map(one => `${one}\n`).join(''),
    )
      .answer(/^rpm -qa? .*%\{INSTALLTID\}/, ({ args }) => this.#installed(args))
      .answer(/^rpm -e --test /, ({ args }) =>
        this.needed !== undefined && args.includes(this.needed)
          ? {
              code: 1,
              stderr: `error: Failed dependencies:\n\t${this.needed} is needed by (installed) other-1\n`,
            }
          : {},
      )
      .answer(/^rpm -q --whatprovides --qf /, ({ args }) => `${args.at(-1) ?? ''}\n`)
      .answer(/^rpm -e (?!--test)/, ({ args }) => this.#remove(args.slice(1)))
      .answer(/^install -D --mode=/, ({ args }) => {
        const [from = '', to = ''] = args.slice(-2);
        this.put(to, this.text(from) ?? '', parseInt(args[1]?.replace('--mode=', '') ?? '0', 8));
        return {};
      })
      .answer(/^mv --force --no-target-directory /, ({ args }) => {
        const [from = '', to = ''] = args.slice(-2);
        this.copyTree(from, to).dropTree(from);
        return {};
      })
      .answer(/^rmdir -- /, ({ args }) => (this.drop(args[1] ?? ''), {}))
      .answer(/^rm --recursive --force /, ({ args }) => (this.dropTree(args.at(-1) ?? ''), {}))
      .answer(/NetworkManager\.Reload /)
      .answer(/^systemctl show --property=NeedDaemonReload /, 'NeedDaemonReload=no\n')
      .answer('setenforce 1', () => (this.answer('getenforce', 'Enforcing\n'), {}))
      .answer('cat /proc/swaps', () => this.text('/proc/swaps') ?? '')
      .answer(/^swapon /, ({ args }) => {
        this.put(
          '/proc/swaps',
          `Filename\tType\tSize\tUsed\tPriority\n${args[0] ?? ''} partition\t2097148\t0\t-2\n`,
        );
        return {};
      })
      .answer(/^sysctl -n /, ({ args }) => this.text(sysctlPath(args[1] ?? '')) ?? { code: 255 })
      .answer(/^sysctl -w /, ({ args }) => {
        const [name = '', value = ''] = (args[1] ?? '').split('=');
        this.put(sysctlPath(name), `${value}\n`);
        return {};
      })
      .answer(/^firewall-cmd .*--(query|remove)-/, ({ args }) => this.queryOrRemove(args))
      .answer(/^yum -y --disableexcludes=all install /, ({ args }) =>
        this.#install([...args.slice(2), ...WITH_THEM]),
      );
    for (const name of this.packages.keys()) this.transactions.set(name, '100');
  }

  /** Everything that undo must restore: files other than the installer's own, packages, units, firewall. */
  get state(): object {
    const files = this.modes().filter(
      ([path]) => !path.startsWith('/var/lib/kube-el7-install') && !isKernels(path),
    );
    return {
      files: files.map(([path, mode]) => [path, mode, this.text(path)]),
      packages: [...this.packages.keys()].sort(),
      units: [...this.units].map(([name, unit]) => [name, { ...unit }]),
      firewall: [...this.firewall].map(([zone, rules]) => [zone, JSON.stringify(rules)]),
      forward: this.text('/proc/sys/net/ipv4/ip_forward'),
      swaps: (this.text('/proc/swaps') ?? '').includes('/dev/sda2'),
    };
  }

  #install(specifications: readonly string[]): Answer {
    for (const [name] of specifications.map(offered)) this.transactions.set(name, '200');
    return this.install(specifications);
  }

  #installed(args: readonly string[]): Answer {
    const asked = args[0] === '-qa' ? [...this.packages.keys()] : args.slice(1, args.indexOf('--qf'));
    return asked
      .map(one => one.replace(/-\d[\d.]*$/, ''))
      .map(one =>
        this.packages.has(one)
          ? `${one} ${this.transactions.get(one) ?? ''}\n`
          : `package ${one} is not installed\n`,
      )
      .join('');
  }

  #remove(names: readonly string[]): Answer {
    for (const name of names) {
      this.packages.delete(name);
      this.units.delete(`${name}.service`);
      if (name === 'kubelet') this.drop('/etc/sysconfig/kubelet');
      if (name === 'kubernetes-cni') this.drop('/opt/cni/bin/flannel');
    }
    return {};
  }
}

function sysctlPath(name: string): string {
  return `/proc/sys/${name.replaceAll('.', '/')}`;
}

/** Kernel state that undo leaves unchanged: loaded modules. */
function isKernels(path: string): boolean {
  return path.startsWith('/proc/');
}

/** Stores an undo record at its real path in the fake host's files. */
export class HostStore implements UndoStore {
  constructor(
    private readonly host: FakeHost,
    private readonly run: string,
  ) {}

  append(line: string): Promise<void> {
    const path = `${UNDO}/${this.run}.jsonl`;
    this.host.put(path, (this.host.text(path) ?? '') + line, 0o600);
    return Promise.resolve();
  }

  keep(name: string, bytes: Buffer): Promise<void> {
    this.host.put(`${UNDO}/${this.run}/${name}`, bytes, 0o600);
    return Promise.resolve();
  }

  async copy(name: string, path: string): Promise<void> {
    this.host.put(`${UNDO}/${this.run}/${name}`, (await this.host.read(path)) ?? Buffer.alloc(0), 0o600);
  }
}

/** The undo record of the named run on the fake host. */
export function recordOn(host: FakeHost, run: string, command = 'install'): UndoRecord {
  const header = { v: 1, run, command, time: '2026-11-25T18:00:00.000Z', others: [] } as const;
  return new UndoRecord(new HostStore(host, run), header, dockerRuntime);
}

const silent = { output: () => undefined, note: () => undefined, secret: () => undefined };

/** Applies steps in order like the engine. `before` may throw to simulate a kill after a change is recorded or made. */
export async function applyRecorded(
  steps: readonly Step[],
  host: FakeHost,
  record: UndoRecord | undefined,
  before: (change: Change) => void = () => undefined,
): Promise<number> {
  let made = 0;
  for (const step of steps) {
    for (const change of step.plan(await step.probe(host))) {
      if (change.kind === 'await') continue;
      before(change);
      const context = { ...silent, step: { id: step.id, title: step.title } };
      await changesOn(host, record === undefined ? {} : { record }).perform(change, context);
      made += 1;
    }
    const left = step.plan(await step.probe(host));
    if (left.length > 0) throw new Error(`${step.id} left: ${JSON.stringify(left)}`);
  }
  return made;
}

/** The steps of the next undo on a host on which no cluster was started. */
export async function undoSteps(host: FakeHost): Promise<readonly Step[]> {
  const undoing = nextToUndo(await readUndoRuns(host));
  if (undoing === undefined) return [];
  const loaded = await loadTargets(host, undoing, []);
  const stages = undoStages({ kind: 'runs', settings: await settingsWith(), undoing, reached: [], loaded });
  return stages.flatMap(({ steps }) => steps);
}
