/** A build of this program. Builds are ordered by their version, then by the time of their commit. */
export interface Build {
  readonly version: string;
  /** Seconds since 1970; 0 if it is unknown. */
  readonly committed: number;
}

/** "v0000.0002.0000-1798761600": texts that sort like their builds, so that a shell can compare them too. */
export function orderOf({ version, committed }: Build): string {
  const numbers = version.split(/\D/, 3).map(number => number.padStart(4, '0'));
  return `v${numbers.join('.')}-${String(committed).padStart(10, '0')}`;
}

/** The build whose order begins a text; undefined for other texts. */
export function buildIn(text: string): Build | undefined {
  const [, version, committed] = /^v(\d+\.\d+\.\d+)-(\d{10})\b/.exec(text) ?? [];
  if (version === undefined) return undefined;
  return { version: version.split('.').map(Number).join('.'), committed: Number(committed) };
}

export function isNewer(one: Build, other: Build): boolean {
  return orderOf(one) > orderOf(other);
}

/** "0.2.0 of 2027-01-01 09:30:00 UTC" */
export function buildText({ version, committed }: Build): string {
  const time = new Date(committed * 1000).toISOString().slice(0, 19).replace('T', ' ');
  return committed === 0 ? `${version} without a date` : `${version} of ${time} UTC`;
}
