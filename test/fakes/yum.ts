import type { Answer, FakeHost } from '../support/fake-host';
import { offered, yumResolves } from '../support/yum';
import { refill } from './state';

/** The packages of a fake host. Its repositories have every package. */
export class FakeYum {
  /** By name: the version. */
  readonly packages: Map<string, string>;
  readonly #installed: (name: string) => void;

  /** `installed` adds the files and units of a package. */
  constructor(
    packages: Readonly<Record<string, string>>,
    installed: (name: string) => void = () => undefined,
  ) {
    this.packages = new Map(Object.entries(packages));
    this.#installed = installed;
  }

  take(other: FakeYum): void {
    refill(this.packages, other.packages);
  }

  install(specifications: readonly string[]): Answer {
    for (const [name, version] of specifications.map(offered)) {
      this.packages.set(name, version);
      this.#installed(name);
    }
    return {};
  }

  /** Lets yum install packages, and rpm report them. */
  answerYumAndRpm(host: FakeHost): void {
    host
      .answer(/^rpm -q --qf /, ({ args }) => this.#rpmVersions(args.slice(3)))
      .answer(/^rpm -qf /, '')
      .answer(/^rpm -qa --qf %\{NVRA\}/, () =>
        [...this.packages].map(one => `${one.join('-')}-0.x86_64 5000\n`).join(''),
      )
      .answer(/^rpm -q (--whatprovides )?\S+$/, ({ args }) => this.#rpmHas(args[args.length - 1] ?? ''))
      .answer(/^yum -y --disableexcludes=all (install|downgrade) /, ({ args }) => this.install(wanted(args)))
      .answer(/^yum .*clean metadata$/)
      .answer(/ --assumeno /, ({ args }) => ({ code: 1, stdout: yumResolves(wanted(args)) }));
  }

  #rpmVersions(names: readonly string[]): Answer {
    const stdout = names.map(name => {
      const version = this.packages.get(name);
      return version === undefined ? `package ${name} is not installed\n` : `${name} ${version}\n`;
    });
    return { code: 1, stdout: stdout.join('') };
  }

  #rpmHas(name: string): Answer {
    const [, base = name, version] = /^(.*?)-(\d[\d.]*)$/.exec(name) ?? [];
    const present = this.packages.get(base);
    const is = present !== undefined && (version === undefined || version === present);
    return is ? `${name}\n` : { code: 1, stdout: `no package provides ${name}\n` };
  }
}

/** What yum is told to install or to take back. */
function wanted(args: readonly string[]): readonly string[] {
  return args.slice(args.findIndex(arg => arg === 'install' || arg === 'downgrade') + 1);
}
