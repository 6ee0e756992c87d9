import { recordOf } from '../../../source/cluster/record/record';
import { examineRestore, planRestore } from '../../../source/steps/restore/planner';
import { rollBackCheck } from '../../../source/steps/restore/roll-back-check';
import { keyOf } from '../../../source/kubernetes/masters/files';
import { GrowHost } from '../masters/grow-host';
import type { Installed } from '../readd/installed';
import { openedWith, stored } from './stored-secret';
import { SNAPSHOT } from '../../steps/restore/restore-host';

export const SUMS = /^sh -c set -e\nhead /;
export const WHOLE = `${'c'.repeat(64)}\n${'c'.repeat(64)}`;
export const ANSWER = { status: 200, headers: {}, body: '{}', roundTripMs: 1 };

/** Three healthy masters, and a snapshot with master1's current files except those that `then` changes. */
export function threeOf(
  made: Installed,
  then: Readonly<Record<string, (text: string) => string>> = {},
): GrowHost {
  const host = new GrowHost(made);
  const files = Object.fromEntries(host.secrets.get('master1') ?? []);
  for (const [path, change] of Object.entries(then)) files[keyOf(path)] = change(files[keyOf(path)] ?? '');
  const secrets = { '/registry/secrets/kube-system/kube-el7-install-master-master1': stored(files) };
  return host
    .put(SNAPSHOT, 'a snapshot')
    .answer(/^docker ps .*kube-el7-install-restore/, '')
    .answer(SUMS, WHOLE)
    .answer(/etcdctl snapshot status /, '{"hash":7,"revision":900}')
    .answer(/^systemctl (?:is-active|restart kubelet)/, {})
    .answer(/^docker image inspect/, 'sha256:1\n')
    .answer(/^sh -c [^]*# Starts etcd with a copy/, openedWith(secrets))
    .answer(/^sh -c # Finds renewals/, Buffer.from('"renewTime":"2024-11-25T17:52:23Z').toString('hex'))
    .answer(/^stat --format=%Y/, '1795629577\n')
    .respond(/maintenance\/status$/, { ...ANSWER, body: '{"header":{"revision":"900"}}' })
    .respond(/:6443\/version$/, { error: 'connect ECONNREFUSED' });
}

export async function rollBackWork(host: GrowHost, snapshotPath: string) {
  return planRestore(await examineRestore(host, await recordOf(host), { kind: 'roll-back', snapshotPath }));
}

export async function findings(host: GrowHost): Promise<readonly string[]> {
  const found = await rollBackCheck(() => ({
    kind: 'roll-back',
    snapshotPath: SNAPSHOT,
  })).run(host);
  return found.map(({ level, message }) => `${level}: ${message}`);
}
