import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parseArguments } from '../../source/commands/parse';
import { parseVariables } from '../../source/inputs/variables-file';
import { problems, settings } from './load-settings';

const parse = (...argv: readonly string[]) => parseArguments(argv, { terminal: true });

it('a command after a trailing comma in --masters is not read as a master', () => {
  expect(parse('--masters', 'a,b,c,', 'plan')).toMatchObject({
    arguments: { command: 'plan', answers: { masters: 'a,b,c,' } },
  });
});

it.each([
  [['upgrade', '--version', '1.21.0', '-y'], 'upgrade VERSION'],
  [['-y', '--version', 'v1.21.0'], '--kube-version VERSION'],
])('%j is refused instead of printing the version', (argv, right) => {
  expect(parse(...argv)).toMatchObject({ problems: [{ field: '--version', right }] });
});

it.each([
  [['--ask-sudo-password=S3cret']],
  [['--ask-sudo-password', 'S3cret']],
  [['--password', 'my S3cret']],
  [['--token abcdef.0123456789s3cret']],
  [['--docker-registry', 'a', '--docker-registry', 'u:S3cret@b']],
])('%j is refused without printing the secret', argv => {
  const parsed = parse(...argv);
  expect(parsed.kind).toBe('problems');
  expect(JSON.stringify(parsed)).not.toMatch(/s3cret/i);
});

it.each([
  { vip: 'https://admin:S3cret@api.example' },
  { vip: '10.0.0.100', masters: 'root:S3cret@master1,master2,master3' },
  { text: 'DOCKER_REGISTRY_PASSWORD=Pa$S3cret\n' },
  { text: 'HELM_REPO=https://u:pa$S3cret@h.example/x\n' },
])('a value with a password is refused without printing it (%#)', async input => {
  const found = await problems(input);
  expect(found).not.toEqual([]);
  expect(JSON.stringify(found)).not.toMatch(/s3cret/i);
});

it('lines that end with a carriage return are read, also if the last one has a line feed', () => {
  expect(parseVariables('# a\rA=1\rB=2\n', 'f').assignments.map(({ line }) => line)).toEqual([2, 3]);
});

it.each([`A=${'${A:-'.repeat(20_000)}`, `A=xxxxxxxx\n${'A=$A$A\n'.repeat(30)}`])(
  'a value that nests or expands without limit is refused (%#)',
  text => {
    expect(parseVariables(text, 'f').problems[0]?.wrong).toBe('is too long');
  },
);

it('names may have capitals and a final dot, as consoles and dig print them', async () => {
  const { vip, others } = await settings({ vip: 'VIP.lab.', masters: 'master1.,Master2.,master3.' });
  expect([vip?.endpoint, ...others.map(({ hostname }) => hostname)]).toEqual([
    'vip.lab',
    'master2',
    'master3',
  ]);
});

it('the shipped variables file works for versions whose images have other names', async () => {
  const flags = { KUBE_VERSION: '1.11.10', DOCKER_REGISTRY: 'r.example' };
  const { images } = await settings({ text: readFileSync('variables', 'utf8'), flags });
  expect(images['kube-proxy']).toBe('r.example/kube-proxy-amd64:v1.11.10');
});
