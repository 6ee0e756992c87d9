import type { Advice } from '../../../engine/advice';
import type { Finding } from '../../../engine/check';
import type { Blob } from '../../../registry/content';
import type { OutputMode } from '../../../installer';
import type { ProcessContext } from '../../../run/process-context';
import type { Signature } from '../archive';
import type { Outcome } from './copy';

const EVERY_MS = 10_000;

const MEANING: Readonly<Record<Outcome | 'saved' | 'elsewhere', string>> = {
  saved: '',
  copied: '',
  present: '',
  kept: 'another image has this name there; delete it first if it is to be replaced',
  elsewhere: 'not in DOCKER_REGISTRY: the hosts pull it from where it is',
};

/** Reports a copy: a line for each finished image, and the progress of a large one every ten seconds; or one JSON object at the end. */
export class Report {
  readonly #images: { readonly image: string; readonly outcome: keyof typeof MEANING }[] = [];
  readonly #problems: Pick<Finding, 'message' | 'fix'>[] = [];
  readonly #packages: { readonly file: string; readonly outcome: string }[] = [];
  readonly #warnings: Advice[] = [];
  #signatureStatus: Signature['status'] | undefined;
  #file: { readonly file: string; readonly bytes: number } | undefined;
  #passed = 0;
  #size = 0;
  #printedAt = 0;

  constructor(
    private readonly output: OutputMode,
    private readonly print: ProcessContext['print'],
  ) {}

  get failed(): boolean {
    return this.#problems.length > 0;
  }

  begin(blobs: readonly Blob[]): void {
    this.#size = blobs.reduce((sum, { size }) => sum + size, 0);
    this.#passed = 0;
    this.#printedAt = Date.now();
  }

  passed(bytes: number): void {
    this.#passed += bytes;
    if (Date.now() - this.#printedAt < EVERY_MS) return;
    this.#printedAt = Date.now();
    this.line(`          ${mib(this.#passed)} of ${mib(this.#size)} MiB`);
  }

  done(image: string, outcome: keyof typeof MEANING): void {
    this.#images.push({ image, outcome });
    const size = outcome === 'copied' || outcome === 'saved' ? ` (${mib(this.#size)} MiB)` : '';
    this.line(`${outcome.padEnd(9)} ${image}${size}`);
    if (MEANING[outcome] !== '') this.line(`          ${MEANING[outcome]}`);
  }

  problem({ message, fix = '' }: Pick<Finding, 'message' | 'fix'>): void {
    this.#problems.push({ message, fix });
    this.line(`FAILED    ${message}\n          ${fix}`);
  }

  /** Something to act on, which does not change the exit code. */
  warning({ message, fix }: Advice): void {
    this.#warnings.push({ message, fix });
    this.line(`WARNING   ${message}\n          ${fix}`);
  }

  /** Reports the signature of an archive that was accepted. */
  signature(signature: Signature): void {
    this.#signatureStatus = signature.status;
    if ('message' in signature) this.warning(signature);
    if (signature.status === 'valid')
      this.line(`signed    with the key that belongs to ${signature.key ?? ''}`);
  }

  /** Reports a package that was built, or kept because it already existed. */
  package(file: string, outcome: 'saved' | 'kept'): void {
    this.#packages.push({ file, outcome });
    this.line(`${outcome.padEnd(9)} ${file}`);
  }

  file(path: string, bytes: number): void {
    this.#file = { file: path, bytes };
    this.line(`\n${path}: ${mib(bytes)} MiB`);
  }

  end(): void {
    const packages = this.#packages.length === 0 ? {} : { packages: this.#packages };
    const all = { images: this.#images, ...packages, problems: this.#problems, ...this.#file };
    const warnings = this.#warnings.length === 0 ? undefined : this.#warnings;
    const more = { warnings, signatureStatus: this.#signatureStatus };
    if (this.output === 'json') this.print(`${JSON.stringify({ ...all, ...more })}\n`);
  }

  /** Prints a line, except in JSON output. */
  line(text: string): void {
    if (this.output !== 'json') this.print(`${text}\n`);
  }
}

function mib(bytes: number): string {
  return String(Math.ceil(bytes / 2 ** 20));
}
