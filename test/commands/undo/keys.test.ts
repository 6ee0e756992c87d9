import { describe, expect, it } from 'vitest';
import { desiredStep } from '../../../source/changes/desired';
import { nextToUndo, readUndoRuns } from '../../../source/changes/undo/read';
import type { CertificateSpec } from '../../../source/engine/change';
import { step } from '../../../source/engine/step';
import { KEPT } from '../../../source/hosts/paths';
import { applyRecorded, recordOn, Undoable, undoSteps } from './undoable';

const KEY = '/root/.helm/key.pem';
const CERT = '/root/.helm/cert.pem';
const ASIDE = `${KEPT}/run1-changed-since`;

function making(keyPath = KEY, certPath = CERT) {
  const certificate: CertificateSpec = {
    ...{ keyPath, certPath, usage: 'ca', commonName: 'helm', minutes: 1_000_000 },
    ...{ dnsNames: [], addresses: [] },
  };
  return desiredStep({ id: 'helm', title: 'Helm' }, [{ kind: 'certificate', certificate }]);
}

describe('undo of a certificate', () => {
  it('keeps a copy of a key and a certificate that were replaced since', async () => {
    const host = new Undoable();
    await applyRecorded([making()], host, recordOn(host, 'run1'));
    host.put(KEY, 'their key').put(CERT, 'their certificate');
    await applyRecorded(await undoSteps(host), host, undefined);
    expect(['key', 'cert'].map(name => host.text(`${ASIDE}/root..helm.${name}.pem`))).toEqual([
      'their key',
      'their certificate',
    ]);
  });

  it('keeps a copy also if the run was killed while it wrote them', async () => {
    const host = new Undoable();
    const write = host.write.bind(host);
    host.write = () => Promise.reject(new Error('killed'));
    await expect(applyRecorded([making()], host, recordOn(host, 'run1'))).rejects.toThrow('killed');
    host.write = write;
    await applyRecorded(await undoSteps(host.put(KEY, 'their key')), host, undefined);
    expect(host.text(`${ASIDE}/root..helm.key.pem`)).toBe('their key');
  });

  it('keeps no copy of what the run has made', async () => {
    const host = new Undoable();
    await applyRecorded([making()], host, recordOn(host, 'run1'));
    await applyRecorded(await undoSteps(host), host, undefined);
    expect(host.modes().filter(([path]) => path.startsWith(KEPT) || path.endsWith('.pem'))).toEqual([]);
  });

  it('does not restore a file of the cluster that a continued run has replaced', async () => {
    const host = new Undoable();
    const manifest = (name: string) => {
      const path = `/etc/kubernetes/manifests/${name}.yaml`;
      return step({
        ...{ id: name, title: name },
        probe: reader => reader.stat(path),
        plan: found => (found ? [] : { kind: 'write', path, content: '', mode: 0o600 }),
      });
    };
    const [key, cert] = ['/etc/kubernetes/pki/a.key', '/etc/kubernetes/pki/a.crt'] as const;
    await applyRecorded([manifest('one')], host, recordOn(host, 'run1'));
    host.put(key, 'half written by kubeadm');
    await applyRecorded([manifest('two'), making(key, cert)], host, recordOn(host, 'run2'));
    const targets = nextToUndo(await readUndoRuns(host))?.targets;
    expect(targets?.flatMap(({ kept }) => kept ?? [])).toEqual([]);
  });
});
