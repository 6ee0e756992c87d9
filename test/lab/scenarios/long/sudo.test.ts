import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../../support/temporary-directory';
import { Lab } from '../../lab';
import type { LabHost } from '../../lab';
import { expectKnownImages } from '../known-images';
import { freshNodes } from '../masters';
import { becomesWhole } from '../masters-state';
import { watchArguments } from '../secrets';
import { authorize, know, siteKey } from '../ssh-keys';
import { home, install } from '../support';
import { Terminal } from '../terminal';

const password = 'canary of $udo';

/** The real sudo, and a user who has root's authorized keys and needs a password for it. */
async function addAdministrator(host: LabHost): Promise<void> {
  const folder = temporaryDirectory();
  execFileSync('apt-get', ['download', '-qq', '-o', 'APT::Sandbox::User=root', 'sudo'], { cwd: folder });
  await host.copyIn(join(folder, readdirSync(folder)[0] ?? ''), '/root/sudo.deb');
  await host.succeed('dpkg-deb --fsys-tarfile /root/sudo.deb | tar -x -C / --keep-directory-symlink');
  await host.succeed('useradd -m admin && cp -r /root/.ssh ~admin && chown -R admin ~admin && chpasswd', {
    input: `admin:${password}\n`,
  });
  await host.write('/etc/sudoers', 'admin ALL=(ALL) ALL\n', 0o440);
}

test('a second master is prepared and joined by a user whose sudo needs a password', async () => {
  const lab = await Lab.open(undefined, console.log);
  const { masters } = await freshNodes(
    lab,
    { masters: ['master1', 'master2'], workers: [] },
    { prepared: false },
  );
  const [master, second] = [lab.host('master1'), lab.host('master2')];
  await authorize(master, second);
  await know(master, second);
  await addAdministrator(second);
  const vip = `--vip ${lab.vip.address}`;
  const flags = `--yes --output plain ${vip} --masters master1,master2 --ssh --ssh-user admin --ssh-key ${siteKey}`;
  expect((await install(master, flags)).stdout).toContain('--ask-sudo-password');

  const command = `cd ${home} && ./kube-el7-install ${flags} --ask-sudo-password`;
  const wrong = await master.run(command, { input: 'mistyped\n', timeoutMs: 300_000 });
  expect([wrong.code, wrong.stdout]).toEqual([2, expect.stringContaining('does not accept the password')]);
  expect(await second.succeed("journalctl -t sudo | grep -o '[0-9]* incorrect password'")).toBe(
    '1 incorrect password\n',
  );

  const watches = await Promise.all(masters.map(watchArguments));
  const terminal = await Terminal.open(master, command);
  onTestFinished(() => terminal.close());
  await terminal.shows(/sudo password of admin/);
  await terminal.type(password);
  await terminal.press('Enter');
  await terminal.said(/succeeded after/, 600_000);
  await becomesWhole(master, masters);
  await expectKnownImages(masters, vip);
  const seen = await Promise.all([terminal.scrollback(), ...watches.map(watch => watch.stop())]);
  expect(seen.join()).not.toContain('canary');
  const files = '/etc /var/log /run/log /run/kube-el7-install /var/lib/kube-el7-install';
  for (const host of masters) expect((await host.run(`grep -rls 'canary o[f]' ${files}`)).stdout).toBe('');
});
