import { fstabView, withView } from '../../cluster/disclosure/files';
import { run, type Undo, revert, service, write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { escapeRegExp } from '../../engine/format';
import { ask, blocks, fileMode, lines, readText, readToEdit } from '../../hosts/ask';

const FSTAB = '/etc/fstab';

/** One swap area of the kernel. */
interface SwapArea {
  readonly path: string;
  readonly sizeKiB: number;
  readonly usedKiB: number;
}

/** A swap unit of systemd that is not from fstab, with the action that keeps it off. */
interface SwapUnit {
  readonly unit: string;
  readonly action: 'disable' | 'mask';
}

/** Turns swap off, now and after a reboot: the kubelet refuses to start with it. */
export function swap(): Step {
  return step({
    id: 'swap',
    title: 'Turn swap off',
    probe: async host => ({
      areas: await readSwapAreas(host),
      fstab: await readToEdit(host, FSTAB),
      fstabMode: await fileMode(host, FSTAB),
      units: await readSwapUnits(host),
    }),
    plan: ({ areas, fstab, fstabMode, units }) => {
      const content = fstab
        .split('\n')
        .map(line => (isSwapLine(line) ? `# switched off by kube-el7-install: ${line}` : line))
        .join('\n');
      return [
        content === fstab
          ? []
          : [
              write(FSTAB, withView(content, fstabView), fstabMode),
              // Otherwise systemd keeps the units of the old lines, and starts them with the next swap.target.
              service('reload-units', 'swap.target'),
            ],
        units.map(one =>
          run(`Prevent ${one.unit} from starting at boot`, ['systemctl', one.action, one.unit], 60_000, {
            undo: [startsAgain(one)],
          }),
        ),
        // All of it has to be read back into memory.
        areas.length === 0
          ? []
          : run(
              `Turn swap off: ${areas.map(({ path }) => path).join(', ')}`,
              ['swapoff', '-a'],
              10 * 60_000,
              {
                undo: areas.map(({ path }) => switchOn(path)),
              },
            ),
      ];
    },
  });
}

function startsAgain({ unit, action }: SwapUnit): Undo {
  const [back, state] = action === 'mask' ? ['unmask', 'masked'] : ['enable', 'disabled'];
  const asked = ['systemctl', 'is-enabled', unit];
  return revert(`Allow ${unit} to start at boot`, ['systemctl', back, unit], 60_000, asked, `^${state}`);
}

function switchOn(path: string): Undo {
  const literal = escapeRegExp(path);
  const isOff = `^Filename(?![^]*\\n${literal}\\s)`;
  return revert(`Turn swap on: ${path}`, ['swapon', path], 60_000, ['cat', '/proc/swaps'], isOff);
}

/** Parses /proc/swaps, whose first line is a heading. */
export async function readSwapAreas(host: HostReader): Promise<readonly SwapArea[]> {
  return lines(await readText(host, '/proc/swaps'))
    .slice(1)
    .map(line => line.trim().split(/\s+/))
    .map(([path = '', , size = '0', used = '0']) => ({
      path: path.replace(/\\040\(deleted\)$/, ''),
      sizeKiB: Number(size),
      usedKiB: Number(used),
    }));
}

async function readSwapUnits(host: HostReader): Promise<readonly SwapUnit[]> {
  const { stdout } = await ask(host, 'systemctl', [
    'show',
    '--property=Id,LoadState,FragmentPath,SourcePath,UnitFileState',
    '*.swap',
  ]);
  return blocks(stdout).flatMap((found): readonly SwapUnit[] => {
    const unit = found['Id'] ?? '';
    const fragment = found['FragmentPath'] ?? '';
    if (found['LoadState'] !== 'loaded' || found['SourcePath'] === FSTAB || fragment === '') return [];
    // systemd generated it from the partition table, so there is no file to disable.
    if (fragment.startsWith('/run/systemd/generator')) return [{ unit, action: 'mask' }];
    return found['UnitFileState'] === 'enabled' ? [{ unit, action: 'disable' }] : [];
  });
}

function isSwapLine(line: string): boolean {
  const [source = '', , type] = line.trim().split(/\s+/);
  return !source.startsWith('#') && type === 'swap';
}
