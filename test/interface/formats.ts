import ts from 'typescript';
import { fieldsOf, nameOf, propertyOf, type Syntax } from './syntax';

/** Each JSON format, with enough of its fields to tell its schema or type from all others in the source; `!` marks a field that it lacks. */
const FORMATS = {
  'event (all)': ['v', 'seq', 'time', 'type'],
  'output certs': ['certificates', 'automatic', 'renewals'],
  'output doctor': ['v', 'verdict', 'findings'],
  'output doctor --cis': ['v', 'benchmark', 'items'],
  'output nodes (entry)': ['role', 'schedulable', 'problems'],
  'output snapshot list (entry)': ['path', 'time', 'bytes', 'revision'],
  'output snapshot schedule (entry)': ['outdated', 'next', 'last'],
  'output snapshot verify (entry)': ['path', 'rejected'],
  'output status': ['v', 'state', 'journal'],
  'output versions (entry)': ['version', 'missing', 'problem'],
  'stored engine-hello': ['v', 'pid', 'past'],
  'stored master-report': ['digest', 'complete', 'tainted'],
  'stored restore.json': ['source', 'known', 'rollsBack'],
  'stored snapshot.json': ['hash', 'revision', '!compacted'],
  'stored undo-entry': ['n', 'inverse'],
  'stored undo-header': ['v', 'run', 'others'],
  'stored upgrade.json': ['from', 'to', 'attempted'],
};

/** The schemas or types that make up one: its alternatives, its elements, or what its name stands for. */
function partsOf(syntax: Syntax, node: ts.Node): readonly (ts.Node | undefined)[] {
  if (ts.isIdentifier(node)) return [syntax.declarationOf(node)];
  if (ts.isVariableDeclaration(node)) return [node.initializer];
  if (ts.isCallExpression(node)) return [node.arguments[nameOf(node) === 'variant' ? 1 : 0]];
  if (ts.isArrayLiteralExpression(node)) return node.elements;
  if (ts.isInterfaceDeclaration(node))
    return node.heritageClauses?.[0]?.types.map(one => one.expression) ?? [];
  if (ts.isUnionTypeNode(node) || ts.isIntersectionTypeNode(node)) return node.types;
  if (ts.isTypeReferenceNode(node))
    return [/^(Infer|Omit)$/.test(node.typeName.getText()) ? node.typeArguments?.[0] : node.typeName];
  if (ts.isTypeQueryNode(node)) return [node.exprName];
  if (ts.isArrayTypeNode(node)) return [node.elementType];
  if (ts.isLiteralTypeNode(node)) return [node.literal];
  const isWrapper =
    ts.isTypeAliasDeclaration(node) || ts.isTypeOperatorNode(node) || ts.isParenthesizedTypeNode(node);
  return isWrapper ? [node.type] : [];
}

/** The fields of a schema or type, and their fixed values: `.findings.level`, `.findings.level = fatal`. */
function pathsIn(syntax: Syntax, node: ts.Node): string[] {
  if (ts.isStringLiteral(node) || ts.isNumericLiteral(node)) return [` = ${node.text}`];
  return [
    ...partsOf(syntax, node).flatMap(part => (part ? pathsIn(syntax, part) : [])),
    ...fieldsOf(node).flatMap(([name, value]) =>
      ['', ...pathsIn(syntax, value)].map(rest => `.${name}${rest}`),
    ),
  ];
}

function isShape(node: ts.Node): boolean {
  if (ts.isObjectLiteralExpression(node))
    return ts.isCallExpression(node.parent) && nameOf(node.parent) === 'object';
  return ts.isInterfaceDeclaration(node) || ts.isTypeLiteralNode(node);
}

function hasMark(shape: ts.Node, mark: string): boolean {
  return mark.startsWith('!') ? !hasMark(shape, mark.slice(1)) : propertyOf(shape, mark) !== undefined;
}

/** The fields of events, of the commands' JSON output, and of stored JSON. */
export function formatFacts(syntax: Syntax): string[] {
  const shapes = syntax.nodes.filter(isShape);
  const facts = (format: string, node: ts.Node) => pathsIn(syntax, node).map(path => `${format} ${path}`);
  const events = syntax.nodes.filter(ts.isVariableDeclaration).find(one => nameOf(one) === 'EVENTS');
  const printed = syntax.nodes.filter(ts.isCallExpression).filter(call => nameOf(call) === 'printResult');
  if (events?.initializer === undefined) throw new Error('The table EVENTS was not found.');
  return [
    ...fieldsOf(events.initializer).flatMap(([type, schema]) => [
      `event ${type}`,
      ...facts(`event ${type}`, schema),
    ]),
    ...Object.entries(FORMATS).flatMap(([format, marks]) =>
      shapes
        .filter(shape => marks.every(mark => hasMark(shape, mark)))
        .flatMap(shape => facts(format, shape)),
    ),
    ...printed
      .flatMap(call => call.arguments.flatMap(fieldsOf))
      .map(([name]) => `output (top level of any) .${name}`),
  ];
}
