import { describe, expect, it } from 'vitest';
import { shell } from '../../source/engine/shell';
import { MOST_PROBLEMS, parseVariables, withValues } from '../../source/inputs/variables-file';
import type { Random } from '../support/random';
import { damaged, ODD } from './damage';
import { forSeeds } from './seeded';

const NAMES = ['KUBE_VERSION', 'DOCKER_REGISTRY', 'TILLER', 'DOCKER_REGISTRY_CA'];
const TEXTS = ODD.filter(text => text !== '' && text.length < 100 && /^[\x20-\x7e]*$/.test(text));

function lineOf(random: Random): string {
  const [name, value] = [random.pick(NAMES), random.pick(['1.20.2', 'registry:5000', 'no', '/etc/ca.pem'])];
  return random.pick([
    '',
    ' \t',
    `# ${name}=${value}`,
    `${name}=${value}`,
    `export ${name}="${value}"  # why`,
    `  ${name}='${value}'`,
    `${name.toLowerCase()} = ${value}`,
    `OTHER="\${HOME}/${value}"`,
  ]);
}

const valuesOf = (text: string) =>
  new Map(parseVariables(text, 'variables').assignments.map(({ name, value }) => [name, value]));

describe('a variables file', () => {
  it('gives values, or problems that say where, what and how, however it is damaged', async () => {
    let refused = 0;
    await forSeeds(2000, random => {
      const text = random.several(1, 30, () => lineOf(random)).join('\n');
      const { problems } = parseVariables(damaged(Buffer.from(text), random).toString(), 'variables');
      refused += Math.min(1, problems.length);
      expect(problems.length).toBeLessThanOrEqual(MOST_PROBLEMS + 1);
      for (const { where, wrong, right, value } of problems) {
        expect(where).toMatch(/^variables(:\d+)?$/);
        expect([wrong, right]).not.toContain('');
        expect(value.length).toBeLessThan(200);
      }
    });
    expect(refused).toBeGreaterThan(200);
  });

  it('has the same values with any line end', () =>
    forSeeds(300, random => {
      const lines = random.several(1, 12, () => lineOf(random));
      expect(valuesOf(lines.join(random.pick(['\r\n', '\r', '\r\r\n'])))).toEqual(valuesOf(lines.join('\n')));
    }));

  it('has exactly the value that an edit gives it, and keeps its other lines', () =>
    forSeeds(1000, random => {
      const lines = random.several(1, 12, () => lineOf(random));
      const [name, value] = [random.pick(NAMES), random.pick(TEXTS)];
      const edited = withValues(lines.join('\n'), { [name]: shell`${value}` });
      expect(valuesOf(edited)).toEqual(new Map([...valuesOf(lines.join('\n')), [name, value]]));
      const isOther = (line: string) => !new RegExp(`^\\s*(export )?${name} ?=`, 'i').test(line);
      expect(edited.split('\n').filter(isOther)).toEqual(lines.filter(isOther));
    }));
});
