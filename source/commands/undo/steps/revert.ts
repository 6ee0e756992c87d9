import type { Inverse } from '../../../changes/undo/entry';
import type { Target } from '../../../changes/undo/read';
import { run, type Change, service } from '../../../engine/change';
import type { HostReader } from '../../../engine/host';
import { step, type Step } from '../../../engine/step';
import { ask, isUnanswered, readUnit, type Unit } from '../../../hosts/ask';
import { restorePath } from './restore-path';
import { removePackages } from './remove-packages';

/** The saved content of a target, read on the host where the installer runs. */
export interface Loaded {
  readonly target: Target;
  readonly bytes?: Buffer;
}

/** Reverts the changes of one step, the last one first; items in their previous state are skipped. */
export function revertStep(all: readonly Loaded[], aside: string): Step {
  const [first] = all;
  if (first === undefined) throw new Error('there is nothing to revert');
  const { host, step: id, title } = first.target;
  return step({
    id: `undo-${id}`,
    title: `Revert: ${title}`,
    ...(host === undefined ? {} : { host }),
    probe: async reader => {
      const changes = await Promise.all(all.map(one => changesFor(reader, one, aside)));
      const files = all.some(({ target }, at) => target.inverse.kind === 'path' && changes[at]?.length !== 0);
      return [changes, await repeated(reader, all, files), await restoredUnits(reader, all)];
    },
    plan: changes => changes,
  });
}

async function changesFor(host: HostReader, { target, bytes }: Loaded, aside: string) {
  const { inverse, wrote, kept } = target;
  switch (inverse.kind) {
    case 'path': {
      const here = target.host === undefined && kept !== undefined ? { kept } : {};
      const own = { path: inverse.path, former: inverse.former, wrote };
      return restorePath(host, { ...own, ...here, ...(bytes === undefined ? {} : { bytes }) }, aside);
    }
    case 'unit':
      return unitChanges(inverse, await readUnit(host, inverse.unit));
    case 'packages':
      return removePackages(host, inverse.packages, bytes?.toString('utf8').split('\n') ?? []);
    case 'run': {
      const { command, matches } = inverse.needed;
      const answer = await ask(host, command.file, command.args);
      const isLeft = matches === '' ? answer.code === 0 : new RegExp(matches).test(answer.stdout);
      return isLeft || isUnanswered(answer) ? [again(inverse)] : [];
    }
    case 'again':
    case 'cluster':
    case 'stays':
      return [];
  }
}

/** What the run did after it had changed files is done again after they are restored. */
async function repeated(host: HostReader, all: readonly Loaded[], files: boolean) {
  const changes = all.map(async ({ target: { inverse } }) =>
    inverse.kind === 'again' && (files || (await isStale(host, inverse, all))) ? [again(inverse)] : [],
  );
  return (await Promise.all(changes)).flat();
}

/** A unit whose file the run has removed can be enabled and started only after systemd has loaded it again. */
async function restoredUnits(host: HostReader, all: readonly Loaded[]) {
  const inverses = all.map(({ target }) => target.inverse);
  const files = inverses.flatMap(one => (one.kind === 'path' && one.former.was === 'file' ? [one.path] : []));
  const changes = inverses.map(async one => {
    if (one.kind !== 'unit' || !files.includes(`/etc/systemd/system/${one.unit}`)) return [];
    const unit = await readUnit(host, one.unit);
    if (unit.loaded === 'loaded') return [];
    return unitChanges(one, { ...unit, loaded: 'loaded', active: 'inactive', file: 'disabled' });
  });
  return (await Promise.all(changes)).flat();
}

function again({ title, command, timeoutMs }: Extract<Inverse, { kind: 'again' | 'run' }>): Change {
  return run(title, command, timeoutMs);
}

/** Whether systemd has loaded other units than the current ones: an interrupted run may have restored files only. */
async function isStale(
  host: HostReader,
  { command }: Extract<Inverse, { kind: 'again' }>,
  all: readonly Loaded[],
): Promise<boolean> {
  if (command.args[0] !== 'daemon-reload') return false;
  const paths = all.flatMap(({ target: { inverse } }) => (inverse.kind === 'path' ? [inverse.path] : []));
  const units = paths.flatMap(path => /^\/etc\/systemd\/system\/([^/]+)\.d\//.exec(path)?.[1] ?? []);
  if (units.length === 0) return false;
  const { stdout } = await ask(host, 'systemctl', ['show', '--property=NeedDaemonReload', ...new Set(units)]);
  return /^NeedDaemonReload=yes$/m.test(stdout);
}

function unitChanges(wanted: Extract<Inverse, { kind: 'unit' }>, { loaded, active, file }: Unit) {
  const { unit } = wanted;
  if (loaded !== 'loaded') return [];
  const runs = ['active', 'activating', 'reloading'].includes(active);
  const state = wanted.file === 'enabled' ? 'enable' : 'disable';
  return [
    ...(runs === wanted.active ? [] : [service(wanted.active ? 'start' : 'stop', unit)]),
    ...(['enabled', 'disabled'].includes(wanted.file) && file !== wanted.file ? [service(state, unit)] : []),
  ];
}
