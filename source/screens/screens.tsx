import { Box, Text, render } from 'ink';
import { EventEmitter } from 'node:events';
import { type Row, rowText, TONES } from './frame/rows';
import type { ShownSession } from './session/session';
import { frameOf } from './compose-frame';
import type { Terminal } from './terminal/terminal';

const unbroken = (text: string): string => text.replace(/\n/g, ' ');

/** One line of a frame: its spans should fit the width, otherwise they are cut here. An empty row keeps its line. */
export function Line({ row, colour }: { readonly row: Row; readonly colour: boolean }) {
  return (
    <Text wrap="truncate">
      {row.every(({ text }) => text === '')
        ? ' '
        : row.map(({ text, tone, bold = false }, index) =>
            tone === undefined && !bold ? (
              unbroken(text)
            ) : (
              <Text
                key={index}
                bold={bold}
                {...(colour && tone !== undefined ? { color: TONES[tone].name } : {})}
              >
                {unbroken(text)}
              </Text>
            ),
          )}
    </Text>
  );
}

export interface App {
  close(): void;
}

/** Replaces the terminal for Ink: it keeps what Ink has drawn last, and hides the cursor and resizes of the real one. */
class Canvas extends EventEmitter {
  columns = 0;
  lines: readonly string[] = [];

  write(frame: string): boolean {
    this.lines = frame.split('\n');
    return true;
  }
}

/** Replaces a row's digits with zeros, which have the same layout. Not if it has an escape code, whose digits are not shown. */
function withoutDigits(given: Row): { readonly row: Row; readonly key: string; readonly digits: string } {
  const text = rowText(given);
  const digits = /[\x1b\x9b]/.test(text) ? '' : text.replace(/\D+/g, '');
  const row = digits === '' ? given : given.map(span => ({ ...span, text: span.text.replace(/\d/g, '0') }));
  return { row, key: JSON.stringify(row), digits };
}

/** Puts them back into the line that Ink has drawn, outside of its colour codes. */
function withDigits(line: string, digits: string): string {
  let at = 0;
  return digits === ''
    ? line
    : line.replace(/\x1b\[[\d;]*m|0/g, one => (one === '0' ? digits.charAt(at++) : one));
}

/**
 * Draws the session's state on the terminal from now on. This module is loaded after the first frame, because it loads Ink and React.
 * Ink gets only the rows that differ from the last frame's in more than digits: it lays out every character again, and a wait changes only clocks.
 */
export function show(session: ShownSession, terminal: Terminal): App {
  const canvas = new Canvas();
  const stream = canvas as unknown as NodeJS.WriteStream;
  const app = render(null, {
    stdout: stream,
    stderr: stream,
    // Only the session handles keys: Ink ignores an input that is not a terminal.
    stdin: new EventEmitter() as unknown as NodeJS.ReadStream,
    // Ink then draws before `rerender` returns.
    debug: true,
    exitOnCtrlC: false,
    patchConsole: false,
  });
  let drawn = new Map<string, string>();
  const draw = (): void => {
    const state = session.getState();
    const { columns } = state.size;
    if (columns !== canvas.columns) drawn = new Map();
    canvas.columns = columns;
    const rows = frameOf(state, terminal.ascii).map(withoutDigits);
    const due = rows.filter(({ key }) => !drawn.has(key));
    if (due.length > 0) {
      app.rerender(
        <Box flexDirection="column" width={columns}>
          {due.map(({ row }, index) => (
            <Line key={index} row={row} colour={terminal.colour} />
          ))}
        </Box>,
      );
    }
    due.forEach(({ key }, index) => drawn.set(key, canvas.lines[index] ?? ''));
    drawn = new Map(rows.map(({ key }) => [key, drawn.get(key) ?? '']));
    terminal.draw(rows.map(({ key, digits }) => withDigits(drawn.get(key) ?? '', digits)).join('\n'));
  };
  const drawOrFail = (): void => {
    try {
      draw();
    } catch (error) {
      session.fail(error);
    }
  };
  app.waitUntilExit().catch(session.fail);
  const unsubscribe = session.subscribe(drawOrFail);
  drawOrFail();
  return {
    close() {
      unsubscribe();
      app.unmount();
    },
  };
}
