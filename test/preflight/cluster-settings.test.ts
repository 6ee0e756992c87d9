import { beforeAll, expect, it } from 'vitest';
import { stages } from '../../source/commands/install';
import { checks } from '../../source/preflight';
import { JOIN_WORKER } from '../../source/hosts/paths';
import { settings as settingsOf } from '../inputs/load-settings';
import { apply, ordered } from '../support/apply';
import { ClusterHost, MASTER } from '../commands/install/cluster-host';
import { found } from './found';

const REGISTRY = 'DOCKER_REGISTRY=10.0.0.5:5000\n';
const OTHER = 'DOCKER_REGISTRY=10.0.0.6:5000\n';

let finished: ClusterHost;

beforeAll(async () => {
  finished = new ClusterHost();
  await apply(ordered(stages(await settingsOf({ text: REGISTRY }), MASTER)), finished);
}, 60_000);

async function report(text: string, host = finished.copy()): Promise<string> {
  const all = checks({ ...(await settingsOf({ text })), own: MASTER });
  const findings = await Promise.all(
    all.filter(({ id }) => id === 'cluster-settings').map(one => found(one, host)),
  );
  return findings
    .flat()
    .map(({ level, message }) => `${level} ${message}`)
    .join('\n');
}

it.each([
  [OTHER, /^fatal .*DOCKER_REGISTRY: now 10\.0\.0\.6:5000, created with 10\.0\.0\.5:5000/],
  [`${REGISTRY}PAUSE_IMAGE=r.example/pause:3.2\n`, /^fatal .*PAUSE_IMAGE: now r\.example/],
  [
    `${REGISTRY}KUBELET_SYSTEM_RESERVED=cpu=321m\n`,
    /^fatal .*KUBELET_SYSTEM_RESERVED: now cpu=321m, created without it$/,
  ],
  [`${REGISTRY}HARDENING=yes\n`, /^fatal HARDENING=yes applies to new clusters only/],
])('the preflight refuses other settings for a finished cluster: %j', async (text, wanted) => {
  expect(await report(text)).toMatch(wanted);
});

it('accepts the settings that the cluster was created with', async () => {
  expect(await report(REGISTRY)).toMatch(/^ok /);
});

it('accepts corrected settings for an interrupted installation', async () => {
  const host = finished.copy();
  host.drop(JOIN_WORKER);
  expect(await report(OTHER, host.copy())).toMatch(/^ok /);
});

it('leaves another version to the check of the version, whose fix is the upgrade', async () => {
  expect(await report(`${REGISTRY}KUBE_VERSION=1.21.14\n`)).toMatch(/^ok not compared/);
});
