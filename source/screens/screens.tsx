import { Box, Text, render } from 'ink';
import { EventEmitter } from 'node:events';
import { type Row, TONES } from './frame/rows';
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

/**
 * Draws the session's state on the terminal from now on. This module is loaded after the first frame, because it loads Ink and React.
 * Ink gets only the rows that the last frame did not have: it lays out every character again, and a wait changes only a few rows.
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
    const rows = frameOf(state, terminal.ascii).map(row => ({ row, key: JSON.stringify(row) }));
    const due = rows.filter(({ key }) => !drawn.has(key));
    app.rerender(
      <Box flexDirection="column" width={columns}>
        {due.map(({ row }, index) => (
          <Line key={index} row={row} colour={terminal.colour} />
        ))}
      </Box>,
    );
    due.forEach(({ key }, index) => drawn.set(key, canvas.lines[index] ?? ''));
    drawn = new Map(rows.map(({ key }) => [key, drawn.get(key) ?? '']));
    terminal.draw(rows.map(({ key }) => drawn.get(key)).join('\n'));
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
