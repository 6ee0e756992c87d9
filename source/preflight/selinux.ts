import { check, fatal, ok, warning, orOk } from '../engine/check';
import { KUBELET_CONF } from '../hosts/paths';
import { readSelinux } from '../steps/node/selinux';

const ALLOWED = 'No action is needed if your policy permits that. Otherwise, do not install on this host.';

/** SELinux will be set to permissive, which an operator should know beforehand. */
export const selinux = check('selinux', 'SELinux', async host => {
  const { mode, atBoot, kernel } = await readSelinux(host);
  if (mode === undefined) return ok('no SELinux on this host');
  // An existing node must stay repairable.
  const failsAtBoot = (await host.stat(KUBELET_CONF)) === undefined ? fatal : warning;
  return orOk(
    [
      mode === 'Enforcing'
        ? warning(
            'SELinux is enforcing; it will be set to permissive, now and in /etc/selinux/config',
            ALLOWED,
          )
        : atBoot === 'enforcing' && kernel !== 'selinux=0'
          ? warning(
              `SELinux is ${mode.toLowerCase()} now and enforcing at the next boot; /etc/selinux/config will be set to permissive`,
              ALLOWED,
            )
          : [],
      kernel === 'enforcing=1' && atBoot !== 'disabled'
        ? failsAtBoot(
            'the kernel is started with enforcing=1, which overrides /etc/selinux/config: SELinux is enforcing again after the next boot',
            'Run `grubby --update-kernel=ALL --remove-args=enforcing`, and remove it from GRUB_CMDLINE_LINUX in /etc/default/grub.',
          )
        : [],
    ],
    `SELinux is ${mode.toLowerCase()}`,
  );
});
