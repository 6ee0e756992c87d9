import { expect, it } from 'vitest';
import { masterFilesOf } from '../../../source/kubernetes/masters/files';
import { settings as settingsOf } from '../../inputs/load-settings';

const MASTERS = ['1', '2'].map(n => ({ hostname: `master${n}`, address: `10.0.0.${n}` }));

// Since 1.19.1, these two name the master that kubeadm ran on (kubernetes#94398, CHANGELOG-1.19.md): a copy would stop working with it.
it.each(['1.17.17', '1.19.16', '1.20.2', '1.28.15'])(
  'another master of %s gets its own kubeconfigs of the controller manager and the scheduler',
  async version => {
    const settings = await settingsOf({ text: `KUBE_VERSION=${version}\nDOCKER_REGISTRY=r:5000\n` });
    const files = masterFilesOf(settings, MASTERS, 1, 'begin').filter(({ path }) => path.endsWith('.conf'));
    expect(files.map(({ path, source }) => [path, source === path])).toEqual([
      ['/etc/kubernetes/admin.conf', true],
      ['/etc/kubernetes/controller-manager.conf', false],
      ['/etc/kubernetes/scheduler.conf', false],
    ]);
  },
);
