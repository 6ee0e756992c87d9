import { expect, it } from 'vitest';
import { parseArguments } from '../../source/commands/parse';

const parsed = (line: string) => parseArguments(line.split(' '), { terminal: true });

it.each([
  ['--token-file /dev/stdin', '--token-file'],
  ['prepare --variables /dev/fd/63', '--variables'],
  ['upgrade --ssh --ssh-key /proc/self/fd/11', '--ssh-key'],
])("a file that the run's own process cannot open is refused: %s", (line, field) => {
  expect(parsed(line)).toMatchObject({
    problems: [{ field, wrong: expect.stringContaining('pipe') as string }],
  });
});

it.each(['plan', 'images list', 'masters add --plan'])('%s starts no run, so it accepts a pipe', command => {
  expect(parsed(`${command} --variables /dev/fd/63`).kind).toBe('arguments');
});
