import { expect, onTestFinished } from 'vitest';
import { inside } from '../hosts/inside';
import type { LabHost } from '../lab';

/** Drops packets until the test ends. Not over ssh, which the rule may block. */
export async function drop(host: LabHost, rule: string): Promise<void> {
  const iptables = async (action: string) => {
    expect(await inside(host, `iptables -w -t mangle ${action} ${rule} -j DROP`)).toMatchObject({ code: 0 });
  };
  await iptables('-I');
  onTestFinished(() => iptables('-D'));
}
