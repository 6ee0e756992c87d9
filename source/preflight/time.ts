import { check, ok, warning, type Check, type Finding } from '../engine/check';
import type { HostReader } from '../engine/host';
import { ask } from '../hosts/ask';
import { registryHost } from '../inputs/images';
import type { Registry } from '../inputs/settings';

/** chrony's name for the local clock as a reference. */
const OWN_CLOCK = '7F7F0101';
/** A larger difference is reported, in seconds: certificates are created with this host's time. */
const MUCH = 60;

export const CLOCK_UNKNOWN =
  'chronyc did not answer in time, so it is not known whether the clock is synchronized';

const SYNCHRONIZE =
  'systemctl enable --now chronyd (or ntpd, if this site uses it), with servers in /etc/chrony.conf (or /etc/ntp.conf) that this host can reach.';

/**
 * Certificates and leases need a correct clock. This checks the kernel's flag (timedatectl: "NTP synchronized" on EL7, later "System clock synchronized"),
 * and time services such as chronyd, which may not set the flag. Otherwise, it compares the clock with the registry's, if there is one.
 */
export function time(registry?: Registry): Check {
  return check('time', 'Time', async host => {
    const { stdout } = await ask(host, 'timedatectl', []);
    const chrony = await ask(host, 'chronyc', ['-n', 'tracking']);
    const tracks =
      chrony.code === 0 && /^Leap status\s*:\s*(?:Normal|Insert second|Delete second)/m.test(chrony.stdout);
    const tracked = tracks ? byChrony(chrony.stdout) : undefined;
    // With rtcsync, as in EL7's chrony.conf, chronyd sets the kernel's flag while it still corrects hours (reference.c).
    if (tracked?.level === 'warning') return tracked;
    if (/(?:NTP|System clock) synchronized: yes/.test(stdout)) return ok('the clock is synchronized');
    if (tracked !== undefined) return tracked;
    // With the option -x, which databases recommend, ntpd does not set the kernel's flag.
    if ((await ask(host, 'ntpstat', [])).code === 0) return ok('ntpd keeps the clock synchronized');
    if (/^Enabled/.test((await ask(host, 'vmware-toolbox-cmd', ['timesync', 'status'])).stdout))
      return ok('VMware synchronizes the clock with its host');
    if (chrony.code === 124) return warning(CLOCK_UNKNOWN, 'Check it with: `chronyc tracking`');
    const detail = chrony.code === 127 ? '' : ` (chronyc: ${firstLine(chrony.stdout + chrony.stderr)})`;
    const differs = registry === undefined ? '' : await difference(host, registry);
    return warning(
      `the clock is not synchronized${detail}${differs}; hosts with different clocks reject each other's certificates`,
      differs === '' ? SYNCHRONIZE : `${SYNCHRONIZE} Correct it before you install.`,
    );
  });
}

/** After its first minutes, chronyd corrects even hours only by slowing the clock down or speeding it up (chrony.conf, makestep). */
function byChrony(tracking: string): Finding {
  const [, seconds = '0', way] = /^System time\s*:\s*([\d.]+) seconds (slow|fast)/m.exec(tracking) ?? [];
  if (Number(seconds) >= MUCH) {
    const off = skewText(Number(seconds) * (way === 'fast' ? 1 : -1));
    return warning(
      `the clock is ${off} that of the time servers, and chronyd corrects it slowly`,
      'chronyc makestep',
    );
  }
  return ok(
    /^Reference ID\s*:\s*(\S+)/m.exec(tracking)?.[1] === OWN_CLOCK
      ? 'chronyd uses the local clock as its time source, as configured'
      : 'chronyd keeps the clock synchronized',
  );
}

/** ", and is 3 h ahead of that of registry.example"; '' if it is not, or unknown. No login is sent, and the certificate does not matter for that. */
async function difference(host: HostReader, registry: Registry): Promise<string> {
  const name = registryHost(registry);
  const url = `${registry.plainHttp ? 'http' : 'https'}://${name}/v2/`;
  const answer = await host.request({ url, trust: 'anyone', timeoutMs: 5000 });
  const there = 'status' in answer ? Date.parse(answer.headers['date'] ?? '') / 1000 : NaN;
  const here = Number((await ask(host, 'date', ['+%s'])).stdout.trim() || NaN);
  return Math.abs(here - there) >= MUCH ? `, and is ${skewText(here - there)} that of ${name}` : '';
}

/** "3 h ahead of" */
export function skewText(ahead: number): string {
  const seconds = Math.abs(ahead);
  const [size, unit] =
    seconds < 3600
      ? ([60, 'min'] as const)
      : seconds < 172_800
        ? ([3600, 'h'] as const)
        : ([86_400, 'days'] as const);
  return `${Math.round(seconds / size)} ${unit} ${ahead > 0 ? 'ahead of' : 'behind'}`;
}

function firstLine(text: string): string {
  return /^Leap status\s*:.*$/m.exec(text)?.[0] ?? text.trim().split('\n')[0] ?? '';
}
