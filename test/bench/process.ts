import { readFileSync, readdirSync } from 'node:fs';

/** The most memory that a process ever had, MiB (VmHWM of proc(5)); undefined where it is gone. */
export function peakMemory(pid: number): number | undefined {
  try {
    const kib = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
    return kib === undefined ? undefined : Number(kib) / 1024;
  } catch {
    return undefined;
  }
}

/** CPU milliseconds that the living threads of a process have used (proc(5), schedstat: nanoseconds); undefined where it is gone. */
export function cpuUsed(pid: number): number | undefined {
  try {
    return readdirSync(`/proc/${pid}/task`)
      .map(thread => Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ')[0]))
      .reduce((sum, nanoseconds) => sum + nanoseconds / 1e6, 0);
  } catch {
    return undefined;
  }
}

/** CPU milliseconds of the programs that a process has started and waited for (proc(5), stat: cutime and cstime, in hundredths of a second). */
export function cpuOfChildren(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
  return 10 * (Number(fields[13]) + Number(fields[14]));
}

/**
 * Leaves out the children of the others, and processes that are gone. Until its exec, a child has the command line
 * of its parent and shares its memory; afterwards, it is another program.
 */
export function withoutForks(pids: readonly number[]): readonly number[] {
  return pids.filter(pid => {
    try {
      return !pids.includes(
        Number(/^PPid:\s+(\d+)$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]),
      );
    } catch {
      return false;
    }
  });
}
