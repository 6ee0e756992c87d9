import { describe, expect, it } from 'vitest';
import { parseVariables } from '../../source/inputs/variables-file';

const REFUSED: readonly (readonly [string, RegExp])[] = [
  ['A=$(reboot)', /\$\(.*never executed/],
  ['A="$(reboot)"', /\$\(/],
  ['A=$((1+1))', /\$\(/],
  ['A=`reboot`', /backtick/],
  ['A="`reboot`"', /backtick/],
  ['A=${B:-$(reboot)}', /\$\(/],
  ['A="${B:-`reboot`}"', /backtick/],
  ['A=1; reboot', /unquoted ;/],
  ['A=1 ; reboot', /another word/],
  ['A=1 && reboot', /another word/],
  ['A=1&&reboot', /unquoted &/],
  ['A=1|reboot', /unquoted \|/],
  ['A=1 > /etc/passwd', /another word/],
  ['A=1>/etc/passwd', /unquoted >/],
  ['A=<(reboot)', /unquoted </],
  ['A=(1 2)', /unquoted \(/],
  ['A=1 reboot', /another word/],
  ['A=1 B=2', /another word/],
  ['reboot', /run it as a command/],
  ['. /etc/profile', /run it as a command/],
  ['if true; then', /run it as a command/],
  ['A = 1', /blank before =/],
  ['A+=1', /run it as a command/],
  ['export A', /run it as a command/],
  ['readonly A=1', /run it as a command/],
  ['A=~/x', /home directory/],
  ['A=/a:~/x', /home directory/],
  ["A='open", /single quote/],
  ['A="open', /double quote/],
  ['A=${B:-open', /unclosed/],
  ['A=1\\', /next line/],
  ['A="1\\', /next line/],
  ['A=CORP\\svc', /which a shell removes/],
  ['A=$B', /refers to B, which no earlier line sets/],
  ['A=${B}', /refers to B/],
  ['A=${B:-$C}', /refers to C/],
  ['A=${B:=1}', /unsupported form/],
  ['A=${B-1}', /unsupported form/],
  ['A=${#B}', /unsupported form/],
  ['A=${B%x}', /unsupported form/],
  ['A=$1', /\$1/],
  ['A=$$', /\$\$/],
  ['A=$?', /\$\?/],
  ["A=$'x'", /read differently/],
  ['A="${B:-"x"}"', /default of a quoted/],
  ['export A=*', /file names/],
  ['export A={a,b}', /unquoted \{/],
  ['A=\u0007', /control character/],
];

describe('the parser of the variables file', () => {
  it.each(REFUSED)('refuses %j', (line, wrong) => {
    const { problems, assignments } = parseVariables(`# first\n${line}\nZ=9\n`, 'variables');
    expect(problems).toHaveLength(1);
    expect(problems[0]?.wrong).toMatch(wrong);
    expect(problems[0]?.where).toBe('variables:2');
    expect(problems[0]?.right).not.toBe('');
    expect(assignments).toEqual([{ name: 'Z', value: '9', line: 3 }]);
  });

  it('refuses an unquoted reference after export to a value that shells would split', () => {
    const { problems } = parseVariables('A="1 2"\nexport B=$A\nexport C="$A"\n', 'f');
    expect(problems.map(problem => problem.where)).toEqual(['f:2']);
  });

  it('reports no follow-up problem for a reference to a refused variable', () => {
    const { problems } = parseVariables('A=$(x)\nB=$A/y\n', 'f');
    expect(problems.map(problem => problem.where)).toEqual(['f:1']);
  });

  it('does not print the secret in a refused line', () => {
    const { problems } = parseVariables('DOCKER_REGISTRY_PASSWORD=hunter2;\ncurl -H "token: hunter2"\n', 'f');
    expect(problems).toHaveLength(2);
    expect(JSON.stringify(problems)).not.toContain('hunter2');
  });

  it.each<readonly [string, string, RegExp]>([
    ['a key that spans lines', 'K="hunter2\nhunter2"\n-----BEGIN RSA PRIVATE KEY-----\nhunter2\n', /./],
    ['a variable in YAML', 'DOCKER_REGISTRY: bob:hunter2@r:5000 x\n', /^DOCKER_REGISTRY: /],
    ['a password behind its user', 'DOCKER_REGISTRY_USER=bob hunter2\n', /=bob …$/],
    ['the same in quotes', 'DOCKER_REGISTRY_USER="bob hunter2\n', /="bob \[secret\]$/],
    ['the same with another sign', 'DOCKER_REGISTRY_USER=bob&&hunter2\n', /=bob&\[secret\]$/],
    ['a password behind its path', 'DOCKER_REGISTRY_PASSWORD_FILE=/root/a hunter2\n', /=\/root\/a …$/],
  ])('does not print the secret in %s', (_, text, shown) => {
    const { problems } = parseVariables(text, 'f');
    expect(problems.map(({ value }) => value).join('')).toMatch(shown);
    expect(JSON.stringify(problems)).not.toContain('hunter2');
  });

  it('reports a certificate given instead of its path once, and continues', () => {
    const pem = '"-----BEGIN CERTIFICATE-----\nMIIB/x+\nhunter2==\n-----END CERTIFICATE-----"';
    const comment = pem.replace(/^/gm, '# ');
    const { problems, assignments } = parseVariables(`${comment}\nCA=${pem}\nB=2\n`, 'f');
    expect(problems).toMatchObject([{ field: 'CA', where: 'f:5', right: 'the path of the file with it' }]);
    expect(assignments.at(-1)).toEqual({ name: 'B', value: '2', line: 9 });
  });

  it.each([
    ['{\\rtf1\\ansi\\ansicpg1252\n\\f0\\fs24 \\cf0 A=1\\\nB=2}\n', /word processor \(RTF\)/],
    ['PK\u0003\u0004\u0014\u0000\n[Content_Types].xml\n', /word processor, or an archive/],
    [Buffer.from('d0cf11e0a1b11ae1', 'hex').toString(), /word processor/],
    ['\n<!DOCTYPE html>\n<title>Login</title>\n', /web page/],
    ['{\n  "A": "1"\n}\n', /JSON/],
  ])('reports once that %j is not a variables file', (text, wrong) => {
    const { problems, assignments } = parseVariables(text, 'f');
    expect(problems.map(problem => problem.wrong)).toEqual([expect.stringMatching(wrong)]);
    expect(assignments).toEqual([]);
  });

  it('ignores typographic and invisible characters in comments', () => {
    const text = 'A=1 # l’été\u00a0: “x”\n# – é\nB="a # b" # — c\nC=\'d\' #\u00a0e\n';
    const { problems, assignments } = parseVariables(text, 'f');
    expect(problems).toEqual([]);
    expect(assignments.map(({ value }) => value)).toEqual(['1', 'a # b', 'd']);
  });

  it.each(['\r\n', '\r'])('reads a file with the line endings %j', end => {
    const { problems, assignments } = parseVariables(`\ufeff# é${end}A=1${end}${end}B="2"${end}C=3`, 'f');
    expect(problems).toEqual([]);
    expect(assignments.map(({ value }) => value)).toEqual(['1', '2', '3']);
  });

  it('uses the value of a flag wherever the file refers to that variable', () => {
    const text = 'R=${R:-a}\nI=$R/etcd\n';
    expect(parseVariables(text, 'f').assignments[1]?.value).toBe('a/etcd');
    expect(parseVariables(text, 'f', new Map([['R', 'b']])).assignments[1]?.value).toBe('b/etcd');
  });
});
