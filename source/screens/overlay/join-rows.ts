import { awaitedMasters, stepOf } from '../../engine/view/run';
import type { RunState } from '../../engine/view/run-types';
import { listed } from '../../engine/format';
import { ownCommand } from '../../package-root';
import { commandRows, plain, type Row } from '../frame/rows';
import { fit, wrap } from '../terminal/width';

function heading(text: string, columns: number): readonly Row[] {
  return wrap(text, columns - 2).map(line => [{ text: ` ${line}`, bold: true }]);
}

function text(words: string, columns: number): readonly Row[] {
  return wrap(words, columns - 2).map(line => plain(` ${line}`));
}

function who(run: RunState, columns: number): readonly Row[] {
  const masters = awaitedMasters(run);
  if (masters.length === 0) return heading('All masters have joined. Workers can join at any time:', columns);
  const name = Math.max(...masters.map(master => master.name.length));
  return [
    ...heading(`To join now: ${listed(masters.map(master => master.name))}`, columns),
    ...masters.map(master => plain(`   ${fit(master.name, name)}   ${master.address}`)),
    ...text('Each must join with this name and address; the rest is automatic.', columns),
  ];
}

/** How a node joins, and which ones are expected. Screens never show a token, only where to find the complete command. */
export function joinRows(run: RunState, columns: number): readonly Row[] {
  const status = stepOf(run, 'join-command')?.status;
  if (status !== 'changed' && status !== 'unchanged') {
    return text('No host can join yet: the command is available once the control plane runs.', columns);
  }
  const { join } = run;
  return [
    ...who(run, columns),
    [],
    ...heading('1  Prepare each of them', columns),
    ...text('Run this there, or create the host from an image where it was run:', columns),
    ...commandRows('kube-el7-install prepare', columns),
    [],
    ...heading(`2  On ${run.host}, as root, in another terminal: print the command`, columns),
    ...commandRows(`${ownCommand()} join-command`, columns),
    ...(join === undefined ? [] : text(`It is also in ${join.file}, readable only by root.`, columns)),
    [],
    ...heading('3  On each of them, as root: run the printed command', columns),
    ...(join === undefined
      ? []
      : [
          ...text('The command, with its token, which is never shown on a screen:', columns),
          ...commandRows(join.command, columns),
        ]),
  ];
}
