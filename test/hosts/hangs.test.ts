import { expect, it, onTestFinished, vi } from 'vitest';
import { runProgram } from '../../source/hosts/program';

it('a timeout ends the wait for a program that no signal ends', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  // Like a program that waits for a disk.
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  let started: (pid: number) => void = () => undefined;
  const pid = new Promise<number>(resolve => (started = resolve));
  onTestFinished(async () => {
    vi.useRealTimers();
    kill.mockRestore();
    process.kill(await pid, 'SIGKILL');
  });
  const result = runProgram(
    { file: 'sh', args: ['-c', 'echo $$; exec sleep 1000'] },
    { timeoutMs: 1000, onLine: (_, line) => started(Number(line)) },
  );
  await pid;
  await vi.advanceTimersByTimeAsync(60_000);
  expect(kill).toHaveBeenCalledWith(-(await pid), 'SIGKILL');
  const { code, stderr } = await result;
  expect(code).toBe(124);
  expect(stderr).toContain(`process ${await pid} does not end`);
}, 10_000);
