import { resolve } from 'node:path';
import ts from 'typescript';
import type { KubeObject } from '../../source/kubernetes/api/objects';

/** The minor versions whose types are installed (package.json, kubernetes-types-1.N): they are made from that version's OpenAPI document. */
const TYPED = [17, 21, 25, 30];

const OPTIONS: ts.CompilerOptions = {
  ...{ strict: true, noEmit: true, skipLibCheck: true },
  ...{ types: [], lib: ['lib.es5.d.ts'] },
};

/** The types of a version are large, and the same for many calls. */
const parsed = new Map<string, ts.SourceFile | undefined>();

/** "rbac.authorization.k8s.io/v1" -> "rbac/v1", as the types are filed. */
function moduleOf(apiVersion: string): string {
  const [group = '', version] = apiVersion.split('/');
  return version === undefined ? `core/${group}` : `${group.split('.')[0] ?? ''}/${version}`;
}

/** What the API of a minor version ("1.24") does not know about objects, by the newest types that are not newer (1.16 by those of 1.17): fields, kinds and wrong values. */
export function unknownToApi(minor: string, objects: readonly KubeObject[]): readonly string[] {
  const wanted = Number(minor.split('.')[1]);
  const typed = TYPED.filter(one => one <= wanted).pop() ?? TYPED[0];
  const lines = objects.map((object, at) => {
    const type = `import('kubernetes-types-1.${typed}/${moduleOf(object.apiVersion)}').${object.kind}`;
    return `export const object${at}: ${type} = ${JSON.stringify(object)};`;
  });
  const path = resolve('test/support/objects.ts');
  const own = ts.createCompilerHost(OPTIONS);
  const host: ts.CompilerHost = {
    ...own,
    fileExists: name => name === path || own.fileExists(name),
    getSourceFile: (name, target) => {
      if (name === path) return ts.createSourceFile(name, lines.join('\n'), target);
      if (!parsed.has(name)) parsed.set(name, own.getSourceFile(name, target));
      return parsed.get(name);
    },
  };
  const program = ts.createProgram([path], OPTIONS, host);
  return program.getSemanticDiagnostics(program.getSourceFile(path)).map(({ start = 0, messageText }) => {
    const { kind, metadata } = objects[lines.join('\n').slice(0, start).split('\n').length - 1] ?? {};
    return `${kind ?? ''} ${metadata?.name ?? ''}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`;
  });
}
