import { join } from 'node:path';
import ts from 'typescript';
import { formatFacts } from './formats';
import { nameOf, propertyOf, Syntax, textsBelow } from './syntax';

/** The facts in the tables that the program itself works from. */
async function tableFacts(source: string): Promise<string[]> {
  const { COMMANDS } = await import(join(source, 'commands/index.ts'));
  const { FLAGS } = await import(join(source, 'inputs/flags.ts'));
  const { CODES } = await import(join(source, 'diagnosis/health/codes.ts'));
  const { EXIT, EXIT_OF } = await import(join(source, 'engine/exit-codes.ts'));
  const { VARIABLES, FROM_ENVIRONMENT } = await import(join(source, 'inputs/variables.ts'));
  return [
    ...Object.keys(COMMANDS).flatMap(name => [
      `command ${name}`,
      ...COMMANDS[name].flags.map((flag: string) => `command ${name} --${flag}`),
      ...(COMMANDS[name].spellings ?? []).map((alias: string) => `command ${name} = ${alias}`),
      ...(COMMANDS[name].operands ? [`command ${name} OPERAND`] : []),
    ]),
    ...Object.keys(FLAGS).flatMap(name => [
      `flag --${name}${FLAGS[name].value ? ' VALUE' : ''}`,
      ...(FLAGS[name].short ? [`flag --${name} = -${FLAGS[name].short}`] : []),
    ]),
    ...VARIABLES.map((name: string) => `variable ${name}`),
    ...FROM_ENVIRONMENT.map((name: string) => `variable ${name} from the environment`),
    ...Object.values(EXIT).map(code => `exit-code ${code}`),
    ...Object.keys(EXIT_OF).map(outcome => `exit-code ${EXIT_OF[outcome]} for the outcome ${outcome}`),
    ...Object.keys(CODES).map(code => `doctor-code ${code} ${CODES[code]}`),
  ];
}

/** An object with an `id` is a step, unless it has one of these fields. Those without a kind are not public. */
const KINDS = {
  steps: 'stage',
  findings: 'check',
  judge: 'doctor-examination',
  run: 'doctor-examination',
  choices: 'question',
  label: undefined,
  loss: undefined,
  reason: undefined,
  finding: undefined,
};

const ID = /^(?=.*[a-z])[-a-z\d@:*]+$/;
const ANSWER = /^step (?=retry$|quit$|back:)/;

/** The IDs and failure codes: the fields `id` and `code`, and the first argument of `check` and `stage`. */
function idFacts(syntax: Syntax): string[] {
  const facts = (kind: string | undefined, value: ts.Node | undefined, callers = 0) =>
    (kind && value ? syntax.textsOf(value, callers) : [])
      .filter(text => ID.test(text))
      .map(text => `${kind} ${text}`);
  return syntax.nodes.flatMap(node => {
    if (ts.isCallExpression(node) && /^(check|stage)$/.test(nameOf(node) ?? ''))
      return facts(nameOf(node), node.arguments[0], 1);
    if (!ts.isObjectLiteralExpression(node)) return [];
    const [, kind] = Object.entries(KINDS).find(([field]) => propertyOf(node, field)) ?? ['', 'step'];
    return [
      ...facts(kind, propertyOf(node, 'id'), kind === 'step' ? 1 : 0).map(fact =>
        fact.replace(ANSWER, 'answer '),
      ),
      ...facts('failure-code', propertyOf(node, 'code')).map(fact =>
        fact.replace(/.* ok$/, 'doctor-code ok'),
      ),
    ];
  });
}

/** A path that the installer owns. One that ends in a placeholder or a separator is only a part of other paths. */
const OWN_PATH =
  /^\/(etc\/kubernetes(?!.*\*)|var\/lib\/etcd|(etc|root|run|usr|var)\/.*kube-el7-install)(.*\w)?$/;
/** The name of an object, an annotation, a unit or a file: one with the product's name in it. */
const OWN_NAME = /(?<![\w/.-])kube-el7-install\/[a-z-]*[a-z]|(\d[\w-]*)?kube-el7-install-[a-z][a-z.-]*[a-z]/g;

/** The paths on hosts and the stored names, in the source's strings and in the templates. */
async function nameFacts(syntax: Syntax, root: string): Promise<string[]> {
  const strings = syntax.nodes
    .filter(node => ts.isStringLiteralLike(node) || ts.isTemplateExpression(node))
    .flatMap(node => syntax.textsOf(node))
    .filter(text => /^[-\w./*]+$/.test(text));
  const words = textsBelow(join(root, 'templates')).flatMap(([, text]) =>
    text
      .replace(/^\s*#.*|\$\{ROOT:-\}/gm, '')
      .replace(/\$\{?\w+\}?/g, '*')
      .split(/[^-\w./*]+/),
  );
  const texts = [...strings, ...words];
  const listed = Object.values(await import(join(root, 'source/hosts/paths.ts')))
    .flatMap(value => (typeof value === 'object' && value !== null ? Object.values(value) : value))
    .filter(value => typeof value === 'string' && value.startsWith('/'));
  return [
    ...[...listed, ...texts.filter(text => OWN_PATH.test(text))].map(path => `path ${path}`),
    ...texts.flatMap(text => text.match(OWN_NAME) ?? []).map(name => `name ${name}`),
  ];
}

/** The public interface of the checkout in `root`: sorted facts, each of which starts with its kind. */
export async function interfaceOf(root: string): Promise<string[]> {
  const syntax = new Syntax(join(root, 'source'));
  const facts = [
    await tableFacts(join(root, 'source')),
    idFacts(syntax),
    await nameFacts(syntax, root),
    formatFacts(syntax),
  ];
  return [...new Set(facts.flat())].sort();
}
