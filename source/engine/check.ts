import type { HostReader } from './host';
import type { FailureReport, Finding } from './event';
import { flattened, type Nested } from './nested';

/** A read-only preflight check. All checks run, then there is one report. A check may have several findings. */
export interface Check {
  /** The name of its file. */
  readonly id: string;
  /** What it checks: "Swap". */
  readonly title: string;
  /** It starts when all others have finished. */
  readonly isLast?: true;
  run(host: HostReader): Promise<readonly Finding[]>;
}

/** Findings in parts: [] if there are none. */
export type Findings = Nested<Finding>;

export function check(id: string, title: string, run: (host: HostReader) => Promise<Findings>): Check {
  return { id, title, run: async host => flattened(await run(host)) };
}

/** The findings; or if there are none, that there is no problem. */
export function orOk(findings: Findings, message: string): readonly Finding[] {
  const found = flattened(findings);
  return found.length > 0 ? found : [ok(message)];
}

/** The purpose: to create a master here, or only to prepare the machine image, which is also for workers. */
export type Purpose = 'install' | 'prepare';

/** No problem; says what was found. */
export function ok(message: string): Finding {
  return { level: 'ok', message };
}

/** The installation can continue; says what will happen, and what to do. */
export function warning(message: string, fix: string): Finding {
  return { level: 'warning', message, fix };
}

/** A warning that the user must read, even if the run is already confirmed. */
export function caution(message: string, fix: string): Finding {
  return { ...warning(message, fix), confirm: true };
}

/** Something that the plan gives up for good. The screens ask, and --yes needs --accept-data-loss. */
export function loss(message: string, fix: string): Finding {
  return { ...caution(message, fix), code: 'data-loss' };
}

/** No answer is a result of its own: it is never ok, and never proves that something is absent or damaged. */
export function notChecked(
  subject: string,
  cause: string,
  fix: string,
  level: 'warning' | 'fatal' = 'warning',
): Finding {
  return { level, code: 'not-checked', message: `not checked: ${subject}, because ${cause}`, fix };
}

/** `notChecked` for the usual cause. */
export function apiSilent(subject: string): Finding {
  return notChecked(
    subject,
    'the API does not answer',
    'See `kube-el7-install doctor` on a master, unless this run is meant to repair the API.',
  );
}

/** The installation cannot succeed. */
export function fatal(message: string, fix: string): Finding {
  return { level: 'fatal', message, fix };
}

/** The same for the reason of a refusal. */
export function refusing({ code, message, hint = '' }: FailureReport): Finding {
  return { ...fatal(message, hint), code };
}

export type { Finding };
