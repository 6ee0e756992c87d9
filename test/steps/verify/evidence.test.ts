import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { stages } from '../../../source/commands/install';
import type { Step } from '../../../source/engine/step';
import { TAINT_UNVERIFIED } from '../../../source/hosts/paths';
import type { Settings } from '../../../source/inputs/settings';
import { verifyEtcd } from '../../../source/steps/verify/verify-etcd';
import { verifyTaint } from '../../../source/steps/verify/verify-taint';
import { verifyTiller } from '../../../source/steps/verify/verify-tiller';
import { ClusterHost, MASTER } from '../../commands/install/cluster-host';
import { PATHS } from '../../fakes/kubeadm-objects';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply, ordered } from '../../support/apply';

const TAINT = { key: 'node-role.kubernetes.io/master' };

let settings: Settings;
let finished: ClusterHost;
let host: ClusterHost;

beforeAll(async () => {
  settings = await settingsOf({ text: 'DOCKER_REGISTRY=10.0.0.5:5000\nKUBE_VERSION=1.20.2\nTILLER=yes\n' });
  finished = new ClusterHost();
  await apply(ordered(stages(settings, MASTER)), finished);
}, 60_000);

beforeEach(() => {
  host = finished.copy();
});

async function planned(step: Step): Promise<readonly string[]> {
  return step.plan(await step.probe(host)).map(({ kind }) => kind);
}

function setTaints(...taints: readonly object[]): void {
  host.state.objects.set(PATHS.node, { ...host.state.objects.get(PATHS.node), spec: { taints } });
}

describe("a single master's taint", () => {
  it('is set by the installation if the node has lost it', () => {
    // The stand-in for `kubeadm init` leaves the node without it.
    expect(host.state.objects.get(PATHS.node)).toMatchObject({ spec: { taints: [TAINT] } });
  });

  it('is not set again after an operator has removed it', async () => {
    setTaints();
    expect(await apply(ordered(stages(settings, MASTER)), host)).toEqual([]);
  });

  it('counts only after the node controller has removed its own', async () => {
    host.put(TAINT_UNVERIFIED, '');
    setTaints(TAINT, { key: 'node.kubernetes.io/not-ready' });
    await expect(apply([verifyTaint(settings, MASTER)], host)).rejects.toThrow('Timed out');
    setTaints(TAINT);
    expect(await planned(verifyTaint(settings, MASTER))).toEqual(['remove']);
  });
});

describe('a client without a certificate does not count as refused', () => {
  it.each([
    { code: 124, stderr: '' },
    { code: 1, stderr: 'connect: Connection refused\nconnect:errno=111' },
  ])('if it has not reached tiller: %j', async answer => {
    expect(await planned(verifyTiller(MASTER))).toEqual([]);
    host.answer(/^openssl s_client (?!.* -cert )/, answer);
    expect(await planned(verifyTiller(MASTER))).toEqual(['await']);
  });

  it('if its request to etcd has timed out', async () => {
    const step = verifyEtcd(settings, MASTER);
    expect(await planned(step)).toEqual([]);
    const request = host.request.bind(host);
    host.request = one =>
      one.certFile === undefined ? Promise.resolve({ error: 'no answer within 5 s' }) : request(one);
    expect(await planned(step)).toEqual(['await']);
  });
});
