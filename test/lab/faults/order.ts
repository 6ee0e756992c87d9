/** The directory of the fault injection files on a lab host. */
export const place = '/root/lab-faults';

/** The faults to inject into the installer's process, stored as `order.json` in that directory. */
export interface Order {
  readonly kill?: {
    /** Relative to the write of the entry. `within` leaves half a line. */
    readonly when: 'before' | 'after' | 'within';
    /** Entries to kill at, by name; each once, in the order that they come. All where absent. */
    readonly only?: readonly string[];
    /** A prefix for the entry names, if several runs have the same entries. */
    readonly run?: string;
  };
  /** How far its clock is off. */
  readonly clockMs?: number;
}
