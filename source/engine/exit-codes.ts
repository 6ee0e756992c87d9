/** The exit codes, as documented in --help. */
export const EXIT = { done: 0, failed: 1, preflight: 2, invalid: 3, hungUp: 129, interrupted: 130 } as const;

/** The exit code for each outcome of a run; `left` is a run that continued after its terminal was closed. */
export const EXIT_OF = {
  succeeded: EXIT.done,
  failed: EXIT.failed,
  interrupted: EXIT.interrupted,
  left: EXIT.hungUp,
} as const;
