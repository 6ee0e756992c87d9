import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

/** The texts of all files below a directory, by their paths. */
export function textsBelow(directory: string): [path: string, text: string][] {
  return readdirSync(directory, { withFileTypes: true }).flatMap(entry => {
    const path = join(directory, entry.name);
    return entry.isDirectory() ? textsBelow(path) : [[path, readFileSync(path, 'utf8')]];
  });
}

/** The name of a declaration or a property, or that of the function in a call. */
export function nameOf(node: ts.Node): string | undefined {
  if (ts.isCallExpression(node)) return nameOf(node.expression);
  const { name = node } = node as ts.NamedDeclaration;
  return ts.isIdentifier(name) || ts.isStringLiteral(name) ? name.text : undefined;
}

/** The name and the value of each field of an object literal, an interface or a type literal. */
export function fieldsOf(node: ts.Node): [name: string, value: ts.Node][] {
  const isType = ts.isInterfaceDeclaration(node) || ts.isTypeLiteralNode(node);
  const fields: readonly ts.Node[] = isType
    ? node.members
    : ts.isObjectLiteralExpression(node)
      ? node.properties
      : [];
  return fields.flatMap(field => {
    const { initializer, type, name } = field as ts.PropertyDeclaration;
    const key = nameOf(field);
    return key === undefined ? [] : [[key, initializer ?? type ?? name]];
  });
}

export function propertyOf(object: ts.Node, name: string | undefined): ts.Node | undefined {
  return fieldsOf(object).find(([one]) => one === name)?.[1];
}

function spreadsOf(node: ts.Node): ts.Node[] {
  return ts.isObjectLiteralExpression(node)
    ? node.properties.filter(ts.isSpreadAssignment).map(one => one.expression)
    : [];
}

function append<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value) {
  lists.set(key, [...(lists.get(key) ?? []), value]);
}

/** The syntax trees of a program. It resolves names without the type checker, which is too slow for a unit test. */
export class Syntax {
  readonly nodes: ts.Node[] = [];
  /** The constants, functions, parameters and types of each block, function and file. */
  readonly #scopes = new Map<ts.Node, Map<string | undefined, ts.Node>>();
  readonly #exported = new Map<string | undefined, ts.Node[]>();
  readonly #calls = new Map<string | undefined, ts.CallExpression[]>();

  constructor(directory: string) {
    const visit = (node: ts.Node) => {
      this.nodes.push(node);
      this.#declare(node);
      if (ts.isCallExpression(node) && ts.isIdentifier(node.expression))
        append(this.#calls, nameOf(node), node);
      ts.forEachChild(node, visit);
    };
    for (const [path, text] of textsBelow(directory))
      visit(ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true));
  }

  #declare(node: ts.Node) {
    const isType = ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node);
    const isValue = ts.isVariableDeclaration(node) || ts.isParameter(node) || ts.isBindingElement(node);
    if (!isType && !isValue && !ts.isFunctionDeclaration(node) && !ts.isImportSpecifier(node)) return;
    const scope =
      ts.findAncestor(node.parent, one => ts.isBlock(one) || ts.isFunctionLike(one)) ?? node.getSourceFile();
    const name = nameOf(node);
    this.#scopes.set(scope, (this.#scopes.get(scope) ?? new Map()).set(name, node));
    if (ts.isSourceFile(scope) && ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Export)
      append(this.#exported, name, node);
  }

  /** The declaration of a name, also through an import. */
  declarationOf(name: ts.Identifier): ts.Node | undefined {
    const scope = ts.findAncestor(name, one => this.#scopes.get(one)?.has(name.text) ?? false);
    const found = scope && this.#scopes.get(scope)?.get(name.text);
    if (found === undefined || !ts.isImportSpecifier(found)) return found;
    const { moduleSpecifier } = found.parent.parent.parent;
    const module = join(name.getSourceFile().fileName, '..', moduleSpecifier.getText().slice(1, -1));
    const candidates = this.#exported.get((found.propertyName ?? found.name).text) ?? [];
    return candidates.find(one => one.getSourceFile().fileName.startsWith(module)) ?? candidates[0];
  }

  /** The expressions that an expression can stand for. A parameter stands for the arguments of the calls, up to `callers` levels up. */
  valuesOf(node: ts.Node, callers = 0): ts.Node[] {
    const values = (one: ts.Node | undefined) => (one ? this.valuesOf(one, callers) : []);
    const properties = (object: ts.Node, name: string | undefined): ts.Node[] =>
      values(object).flatMap(one =>
        propertyOf(one, name)
          ? values(propertyOf(one, name))
          : spreadsOf(one).flatMap(spread => properties(spread, name)),
      );
    const follow = (): ts.Node[] => {
      if (ts.isAsExpression(node) || ts.isSatisfiesExpression(node)) return values(node.expression);
      if (ts.isIdentifier(node)) return values(this.declarationOf(node));
      if (ts.isVariableDeclaration(node))
        return node.parent.flags & ts.NodeFlags.Const ? values(node.initializer) : [];
      if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].flatMap(values);
      if (ts.isPropertyAccessExpression(node)) return properties(node.expression, node.name.text);
      if (ts.isBindingElement(node)) return properties(node.parent.parent, nameOf(node.propertyName ?? node));
      if (ts.isElementAccessExpression(node))
        return values(node.expression).flatMap(table =>
          fieldsOf(table).flatMap(([, value]) => values(value)),
        );
      if (ts.isParameter(node) && callers > 0)
        return this.#argumentsFor(node).flatMap(one => this.valuesOf(one, callers - 1));
      return [];
    };
    const found = follow();
    return found.length > 0 ? found : [node];
  }

  #argumentsFor(parameter: ts.ParameterDeclaration): ts.Node[] {
    const { parent } = parameter;
    const called = ts.isArrowFunction(parent) ? parent.parent : parent;
    return (this.#calls.get(nameOf(called)) ?? [])
      .filter(call => this.declarationOf(call.expression as ts.Identifier) === called)
      .flatMap(call => call.arguments[parent.parameters.indexOf(parameter)] ?? []);
  }

  /** The texts that an expression can have, with `*` for each part that is known only at run time. */
  textsOf(expression: ts.Node, callers = 0): string[] {
    return this.valuesOf(expression, callers).flatMap(node => {
      if (ts.isStringLiteralLike(node)) return [node.text];
      if (!ts.isTemplateExpression(node)) return ['*'];
      return node.templateSpans.reduce(
        (starts, span) =>
          starts.flatMap(start =>
            this.textsOf(span.expression, callers).map(part => start + part + span.literal.text),
          ),
        [node.head.text],
      );
    });
  }
}
