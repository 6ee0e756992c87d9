import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { filesBelow } from '../../source/commands/supplies/rpms/binaries';
import { newerThanEl7 } from '../support/el7';
import { FakeHost } from '../support/fake-host';

const ROOT = join(__dirname, '../..');
const host = () => new FakeHost().answer(/./);
const command = (line: string) => ({ file: 'sh', args: ['-c', line] });
const unit = (text: string) => host().write('/etc/systemd/system/a.timer', Buffer.from(text), 0o644);

describe('EL7 compatibility', () => {
  it.each([
    'systemctl show --property=MainPID --value kubelet',
    'cd /; systemctl revert kubelet',
    'journalctl -u kubelet --grep x',
    'lsblk -J',
    'ip -4 -j addr show',
    'iptables -w 5 -t nat -L',
    'docker pull --quiet a',
    'curl --silent --retry-connrefused a',
    'openssl x509 -noout -ext subjectAltName -in a',
  ])('the fake host rejects %s', async line => {
    await expect(host().query(command(line))).rejects.toThrow("EL7's programs do not have: ");
  });

  it.each([
    'systemctl show --property=MainPID kubelet; echo --value',
    'iptables --wait --table nat --flush A',
    'docker image inspect --format {{.Id}} a',
    'firewall-cmd --direct --add-rule ipv4 filter FORWARD 0 -s 10.0.0.0/8 -j ACCEPT',
  ])('the fake host accepts %s', async line => {
    expect(await host().query(command(line))).toMatchObject({ code: 0 });
  });

  it("the fake host rejects unit settings that EL7's systemd does not know", async () => {
    await unit('[Timer]\nOnCalendar=hourly\n');
    await expect(unit('[Timer]\nRandomizedDelaySec=60\n')).rejects.toThrow('RandomizedDelaySec=60');
  });

  it("source, templates, docs and scenarios use no option that EL7's programs lack", async () => {
    const found: string[] = [];
    for (const file of await filesBelow(ROOT, ['source', 'templates', 'docs', 'test/lab/scenarios'])) {
      for (const line of readFileSync(join(ROOT, file), 'utf8').split('\n')) {
        const newer = newerThanEl7(line.replace(/['",[\]\s]+/g, ' '));
        if (newer !== undefined) found.push(`${file}: ${newer}`);
      }
    }
    expect(found).toEqual([]);
  });
});
