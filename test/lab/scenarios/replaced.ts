import { afterAll, beforeAll, expect } from 'vitest';
import { compareVersions } from '../../../source/versions/table';
import { Lab } from '../lab';
import type { LabHost } from '../lab';
import { administratorAccess } from '../watch/api';
import { ApiProber } from '../watch/prober';
import { Writer } from '../watch/writer';
import { joinInPlace, newMasters, prepareNew, three, wholeMasters } from './masters';
import type { Wanted } from './masters';
import { dnsComesApart } from './dns-hosts';
import { logOutage } from './in-use';
import { expectKnownImages } from './known-images';
import { becomesWhole, etcdStatus } from './masters-state';
import { install } from './support';
import type { InstallRun } from './support';

/**
 * The API is never away for longer. Before 3.4.20, a new leader can drop a read,
 * and that member's other reads wait for its timeout of 7 s (etcd#12762).
 */
async function awayAtMostMs(master: LabHost): Promise<number> {
  const { version } = await etcdStatus(master, master);
  return 5000 + (compareVersions(version, '3.4.20') < 0 ? 7000 : 0);
}

/** Masters that are lost and put back while writes go on and somebody asks the API all the time. */
export class InstalledCluster {
  private constructor(
    readonly lab: Lab,
    private readonly roles: readonly string[],
    private readonly variables: Readonly<Record<string, string>>,
    private present: Writer,
    readonly prober: ApiProber,
  ) {}

  /** Creates the masters, unless the default three are wanted and already running, and starts the observers. */
  static async raise(lab: Lab, wanted?: Wanted): Promise<InstalledCluster> {
    await (wanted === undefined ? wholeMasters(lab) : newMasters(lab, wanted));
    const access = await administratorAccess(lab.host('master1'), lab.vip);
    return new InstalledCluster(
      lab,
      wanted?.names ?? three,
      wanted?.variables ?? {},
      await Writer.start(access),
      await ApiProber.start(access),
    );
  }

  /** The current writer. */
  get writer(): Writer {
    return this.present;
  }

  /** Replaces the writer with a new one, which does not know about the lost writes. */
  async writeAnew(): Promise<void> {
    await this.present.stop();
    this.present = await Writer.start(await administratorAccess(this.survivor(), this.lab.vip));
  }

  get masters(): readonly LabHost[] {
    return this.roles.map(name => this.lab.host(name));
  }

  /** A master that is not one of these. */
  survivor(...lost: readonly string[]): LabHost {
    const left = this.masters.find(({ role, running }) => running && !lost.includes(role));
    if (left === undefined) throw new Error('no master is left');
    return left;
  }

  /** Destroys the hosts of masters, by name, and prepares the new ones in their place, all at the same time. */
  async lose(lost: Readonly<Record<string, 'replaced' | 'wiped'>>): Promise<void> {
    const fresh: LabHost[] = [];
    // Sequential: a replaced host updates all the others, so none may be half created.
    for (const [name, how] of Object.entries(lost))
      fresh.push(how === 'wiped' ? await this.wiped(name) : await this.lab.replace(name));
    await Promise.all(fresh.map(host => prepareNew(this.lab, host, { variables: this.variables })));
  }

  private async wiped(name: string): Promise<LabHost> {
    const host = this.lab.host(name);
    await host.wipe();
    return host;
  }

  /** Joins a host in the place of a master that was lost. */
  join(name: string, survivor = this.survivor(name)): Promise<void> {
    return joinInPlace(this.lab.host(name), survivor);
  }

  /** How masters are put back by command. */
  get putBackCommand(): string {
    return `readd-member --yes --output json ${this.masters.map(({ name }) => name).join(' ')}`;
  }

  /** Puts masters back by command, from one that is left. */
  putBack(...lost: readonly string[]): Promise<InstallRun> {
    return install(this.survivor(...lost), this.putBackCommand);
  }

  /**
   * Asserts that all are voters again, no acknowledged write is lost, and no API outage exceeded the limit.
   * `withoutRedundancy` skips the limit, for when only one master was left.
   */
  async expectWhole(what: string, since: number, { withoutRedundancy = false } = {}): Promise<void> {
    await becomesWhole(this.survivor(), this.masters);
    if (this.masters.length > 1) await dnsComesApart(this.survivor());
    await this.writer.writesAfter(Date.now());
    await this.prober.answersAfter(Date.now());
    for (const { address } of this.masters) expect(await this.writer.lost({ address })).toEqual([]);
    await this.expectKnownImages();
    const away = logOutage(this, what, since);
    if (withoutRedundancy) return;
    expect(away, `${what}: the API was away`).toBeLessThanOrEqual(await awayAtMostMs(this.survivor()));
  }

  /** Asserts that the masters have pulled exactly the listed images. */
  expectKnownImages(): Promise<void> {
    return expectKnownImages(this.masters, `--vip ${this.lab.vip.name}`);
  }

  async stop(): Promise<void> {
    await this.present.stop();
    await this.prober.stop();
    for (const name of this.roles) await this.lab.original(name);
  }
}

/** A cluster for all tests of a group, raised before the first and taken away after the last. */
export function installedCluster(wanted?: Wanted): () => InstalledCluster {
  let raised: InstalledCluster | undefined;
  beforeAll(async () => {
    raised = await InstalledCluster.raise(await Lab.open(undefined, console.log), wanted);
  });
  afterAll(async () => {
    await raised?.stop();
  });
  return () => {
    if (raised === undefined) throw new Error('it is raised before the first test');
    return raised;
  };
}
