import { spawnSync } from 'node:child_process';

/** The shells on nodes: dash in Debian images, busybox in small ones. */
export const SHELLS = [['sh'], ['dash'], ['busybox', 'sh']].filter(
  ([program = '', ...args]) => spawnSync(program, [...args, '-c', 'exit 0']).status === 0,
);
