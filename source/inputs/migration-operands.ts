/** The operands of `runtime migrate [RUNTIME] [NODE ...]`, and which of them go with --ssh and --all. */
import { shell } from '../engine/shell';
import type { Problem } from './settings';

interface Operands {
  readonly runtime: string | undefined;
  readonly names: readonly string[];
}

/** Without --ssh, the first word can only be the runtime. */
export function migrationOperands(words: readonly string[], overSsh: boolean): Operands {
  const [first, ...rest] = words;
  const isRuntime = !overSsh || first === 'docker' || first === 'containerd';
  const names = (isRuntime ? rest : words).flatMap(word => word.split(',')).filter(name => name !== '');
  return { runtime: isRuntime ? first : undefined, names: [...new Set(names)] };
}

export function migrationMisuse(
  words: readonly string[],
  flags: Pick<ReadonlySet<string>, 'has'>,
): readonly Omit<Problem, 'where'>[] {
  const { runtime, names } = migrationOperands(words, flags.has('ssh'));
  if (!flags.has('ssh')) {
    const extra = { field: 'operand', value: words.slice(1).join(' ') };
    const right = 'only the runtime, for this node; or on a master, --ssh as well';
    return [
      ...(words.length > 1 ? [{ ...extra, wrong: 'is more than runtime migrate accepts', right }] : []),
      ...(flags.has('all')
        ? [{ field: '--all', value: '', wrong: 'requires --ssh', right: '--ssh as well' }]
        : []),
    ];
  }
  if (flags.has('all') !== names.length > 0) return [];
  const all = shell`kube-el7-install runtime migrate ${runtime ?? 'containerd'} --ssh --all`;
  return [
    names.length > 0
      ? {
          field: 'operand',
          value: names.join(' '),
          wrong: 'cannot be combined with --all',
          right: 'one of the two',
        }
      : { field: '--ssh', value: '', wrong: 'needs the nodes to move', right: `their names; or \`${all}\`` },
  ];
}
