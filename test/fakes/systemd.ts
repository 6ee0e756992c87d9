import type { Answer, FakeHost } from '../support/fake-host';
import { refill } from './state';

type Action = 'enable' | 'disable' | 'start' | 'restart' | 'stop';

/** A fake systemd. systemctl shows units, and does only the actions that a host allows. */
export class FakeSystemd<Host extends FakeHost = FakeHost> {
  readonly units = new Map<string, { active: string; file: string }>();
  /** By unit: what its program does when it starts. */
  readonly onStart = new Map<string, () => void>();
  readonly #written = new Set<string>();
  readonly #host: Host;

  constructor(host: Host, ...actions: readonly Action[]) {
    this.#host = host;
    host
      .answer(/^systemctl show --property=LoadState/, ({ args }) => this.showUnit(args[2] ?? ''))
      .answer('systemctl daemon-reload');
    this.allowActions(...actions);
  }

  take(other: FakeSystemd<Host>): void {
    refill(this.units, other.units);
  }

  allowActions(...actions: readonly Action[]): void {
    for (const action of actions)
      this.#host.answer(new RegExp(`^systemctl ${action} `), ({ args }) => this.act(action, args[1] ?? ''));
  }

  unit(name: string, active: string, file: string): Host {
    this.units.set(name, { active, file });
    return this.#host;
  }

  isActive(name: string): boolean {
    return this.units.get(name)?.active === 'active';
  }

  /** Units of which a file was written are known from then on, until it is removed. */
  loadUnits(): Answer {
    for (const name of this.#written)
      if (this.#host.text(`/etc/systemd/system/${name}`) === undefined) this.units.delete(name);
    for (const [path] of this.#host.modes()) {
      const [, name] = /^\/etc\/systemd\/system\/([^/]+\.(?:path|service))$/.exec(path) ?? [];
      if (name === undefined || this.units.has(name)) continue;
      this.unit(name, 'inactive', 'disabled');
      this.#written.add(name);
    }
    return {};
  }

  showUnit(name: string): Answer {
    const unit = this.units.get(name);
    const pid = unit?.active === 'active' ? 4711 : 0;
    return unit === undefined
      ? 'MainPID=0\nLoadState=not-found\nActiveState=inactive\nUnitFileState=\n'
      : `MainPID=${pid}\nLoadState=loaded\nActiveState=${unit.active}\nUnitFileState=${unit.file}\n`;
  }

  act(action: string, name: string): Answer {
    const unit = this.units.get(name);
    if (unit === undefined) return { code: 5, stderr: `Unit ${name} not found.` };
    if (action.endsWith('able')) unit.file = `${action}d`;
    else unit.active = action === 'stop' ? 'inactive' : 'active';
    if (action.endsWith('start')) this.onStart.get(name)?.();
    return {};
  }
}
