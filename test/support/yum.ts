import type { Command } from '../../source/engine/host';

/** The packages that the default settings ask yum for. */
export const WANTED = [
  'bind-utils',
  'docker',
  'kubelet-1.20.2',
  'kubeadm-1.20.2',
  'kubectl-1.20.2',
  'kubernetes-cni-0.*',
];

/** One row of yum's table: "kubelet 1.20.2". */
type Row = readonly [name: string, version: string, repository?: string];

/** What yum 3.4.3 prints when it has resolved a transaction and was told to do nothing (yum: output.py, listTransaction). A name of more than 20 characters pushes the rest to the next line. */
export function yumTable(sections: Readonly<Record<string, readonly (Row | string)[]>>): string {
  const line = '='.repeat(80);
  const row = ([name, version, repository = 'site']: Row): string => {
    const rest = `x86_64   2:${version}-0.el7   ${repository.padEnd(16)} 9.6 k`;
    return name.length > 20 ? ` ${name}\n${' '.repeat(22)}${rest}` : ` ${name.padEnd(20)} ${rest}`;
  };
  return [
    'Loaded plugins: fastestmirror\nResolving Dependencies\n--> Running transaction check\n--> Finished Dependency Resolution\n',
    'Dependencies Resolved\n',
    line,
    ' Package              Arch     Version          Repository        Size',
    line,
    ...Object.entries(sections).flatMap(([heading, rows]) => [
      `${heading}:`,
      ...rows.map(one => (typeof one === 'string' ? `     replacing  ${one}.x86_64 1.0-1` : row(one))),
    ]),
    '',
    'Transaction Summary',
    line,
    'Install  1 Package',
    '',
    'Total download size: 53 M',
    'Exiting on user command',
    '',
  ].join('\n');
}

/** yum's output if all requested packages are available. */
export function yumResolves(specifications: readonly string[]): string {
  return yumTable({
    Installing: specifications.map(offered),
  });
}

/** The name and version of the package that yum takes for a specification: "kubernetes-cni-0.*" is 0.8.7. */
export function offered(specification: string): readonly [name: string, version: string] {
  const [, name = specification, version = '1.13.1'] = /^(.*?)-(\d[\d.]*\*?)$/.exec(specification) ?? [];
  return [name, version === '0.*' ? '0.8.7' : version];
}

/** What the real dnf of the lab prints, shortened. */
export const DNF = `Dependencies resolved.
================================================================================
 Package                 Architecture   Version               Repository   Size
================================================================================
Installing:
 bind-utils              x86_64         32:9.11.4-26.P2.el7   lab         5.6 k
 docker                  x86_64         20.10.24-0            lab         808 k
 kubeadm                 x86_64         1.20.2-0              lab          12 M
 kubectl                 x86_64         1.20.2-0              lab          12 M
 kubelet                 x86_64         1.20.2-0              lab          19 M
 kubernetes-cni          x86_64         0.8.7-0               lab          21 M
Installing dependencies:
 socat                   x86_64         1.7.3.2-2.el7         lab         5.5 k

Transaction Summary
================================================================================
Install  7 Packages

Total size: 53 M
Installed size: 137 M
`;

/** A command's standard input, such as the text of a .repo file that is not written yet. */
export function inputOf({ input = '' }: { readonly input?: Command['input'] | undefined }): string {
  return typeof input === 'string' ? input : input.reveal();
}

/** Whether a command asks yum's library for its repositories. */
export const asksForRepositories = ({ args }: Command): boolean => args.some(one => one.includes('YumBase'));

/** A stand-in for its answer; gpgcheck is off unless it is given. */
export function yumRepositories(repositories: Readonly<Record<string, object>>): string {
  const all = Object.entries(repositories).map(([id, options]) => ({ id, gpgcheck: false, ...options }));
  return `\nrepositories: ${JSON.stringify(all)}\n`;
}
