/** A minimal manifest of a static pod with one container. */
export function podText({ image, flags = [] }: { image?: string; flags?: readonly string[] }): string {
  const command = flags.length === 0 ? [] : ['    command:', ...flags.map(flag => `    - ${flag}`)];
  const named = image === undefined ? [] : [`    image: ${image}`];
  return ['kind: Pod', 'spec:', '  containers:', '  - name: main', ...command, ...named, ''].join('\n');
}
