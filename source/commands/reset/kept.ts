import { run, type Change, directory, write, remove } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { stamp } from '../../engine/words';
import { readText } from '../../hosts/ask';
import { KEPT } from '../../hosts/paths';

/** Where one reset stores the data that it keeps. */
export interface Keeping {
  readonly path: string;
  /** An interrupted run started it, and this one continues. */
  readonly begun: boolean;
  /** That run had already removed this host from etcd. */
  readonly left: boolean;
  /** Whether the data is kept. */
  readonly keeps: boolean;
  /** The data directory of the removed etcd, as recorded by an interrupted run: its manifest may be gone by now. */
  readonly data?: string;
}

/** The recorded state of a started reset. */
export const RESET = 'reset';

const UNFINISHED = 'unfinished';
const LEFT = 'left-etcd';
const DATA = 'etcd-data';

/** The directory of an unfinished reset, or the name of a new one; `purpose` distinguishes undo and reset. */
export async function findKeeping(
  host: HostReader,
  purpose: string,
  options: { readonly now: Date; readonly keeps: boolean },
): Promise<Keeping> {
  const names = (await host.list(KEPT)) ?? [];
  for (const name of [...names].reverse()) {
    const path = `${KEPT}/${name}`;
    if ((await readText(host, `${path}/${UNFINISHED}`)).trim() !== purpose) continue;
    const left = (await host.stat(`${path}/${LEFT}`)) !== undefined;
    const data = (await readText(host, `${path}/${DATA}`)).trim();
    return { path, begun: true, left, keeps: options.keeps, ...(data === '' ? {} : { data }) };
  }
  return { path: `${KEPT}/${stamp(options.now)}`, begun: false, left: false, keeps: options.keeps };
}

/** Records that the reset has started, so that the next run continues it. */
export function beginKeeping({ path, keeps }: Keeping, purpose: string, data?: string): Step {
  return step({
    id: 'keep-begin',
    title: keeps ? `Create ${path} for the data to keep` : 'Record the start (nothing is kept)',
    probe: async host => (await host.stat(`${path}/${UNFINISHED}`)) !== undefined,
    plan: begun =>
      begun
        ? []
        : [
            directory(KEPT, 0o700),
            directory(path, 0o700),
            data === undefined ? [] : write(`${path}/${DATA}`, `${data}\n`, 0o600),
            write(`${path}/${UNFINISHED}`, `${purpose}\n`, 0o600),
          ],
  });
}

/** Records that etcd does not have this host as a member any more, so that it is not checked again. */
export function noteLeft({ path }: Keeping): Change {
  return write(`${path}/${LEFT}`, 'yes\n', 0o600);
}

/** Finishes the reset; the next one starts from the beginning. */
export function endKeeping({ path, keeps }: Keeping): Step {
  return step({
    id: 'keep-end',
    title: keeps ? `Done: the kept data is in ${path}` : 'Done: nothing was kept',
    probe: async host => (await host.stat(keeps ? `${path}/${UNFINISHED}` : path)) !== undefined,
    plan: open => {
      if (!open) return [];
      const notes = [LEFT, DATA, UNFINISHED].map((name): Change => remove(`${path}/${name}`));
      return keeps ? notes : removeTree(path, `Remove ${path}`);
    },
  });
}

/** Deletes a directory recursively, without crossing file systems. */
export function removeTree(path: string, title: string): Change {
  return run(title, ['rm', '--recursive', '--force', '--one-file-system', '--', path], 5 * 60_000);
}
