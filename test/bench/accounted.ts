import { readFileSync } from 'node:fs';
import type { LabHost } from '../lab/lab';
import { installersOf } from './install-times';
import { cpuOfChildren, cpuUsed } from './process';

const GROUP = '/sys/fs/cgroup/cpuacct/bench';
const SAMPLE_MS = 250;

/** Samples the installer's engine, which systemd starts outside of the cgroup. The result stops that, and returns milliseconds of CPU. */
function watchEngine(host: LabHost): () => number {
  let engine: number | undefined;
  let used = 0;
  const isOutside = (pid: number) => !/cpuacct.*\/bench$/m.test(readFileSync(`/proc/${pid}/cgroup`, 'utf8'));
  const timer = setInterval(() => {
    try {
      engine ??= installersOf(host).find(isOutside);
      if (engine !== undefined) used = Math.max(used, (cpuUsed(engine) ?? 0) + cpuOfChildren(engine));
    } catch {
      // It has ended.
    }
  }, SAMPLE_MS).unref();
  return () => {
    clearInterval(timer);
    if (used === 0) throw new Error(`no engine was seen on ${host.name}`);
    return used;
  };
}

/**
 * Runs a shell command on a host in its own cgroup, and returns the CPU time of the command and all its
 * children, finished or not. `withEngine` adds that of the installer's second process, and of its children.
 */
export async function accounted(
  host: LabHost,
  command: string,
  timeoutMs: number,
  { withEngine = false } = {},
): Promise<{
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
  readonly cpuSeconds: number;
}> {
  await host.succeed(`mkdir -p ${GROUP} && echo 0 >${GROUP}/cpuacct.usage`);
  const engineMs = withEngine ? watchEngine(host) : () => 0;
  const result = await host.run(`echo $$ >${GROUP}/cgroup.procs && ${command}`, { timeoutMs });
  const used = await host.succeed(`cat ${GROUP}/cpuacct.usage`);
  return { ...result, cpuSeconds: Number(used) / 1e9 + (result.code === 0 ? engineMs() / 1000 : 0) };
}
