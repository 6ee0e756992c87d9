import { describe, expect, it } from 'vitest';
import { versions } from '../../../source/commands/doctor/examinations/apiservers';
import { dockerRuntime } from '../../../source/runtime/docker';

describe('versions', () => {
  const at = (where: string, version: string) => ({ where, version });
  const base = {
    running: [at('the apiserver on master1', '1.20.2')],
    controllers: [],
    kubelets: [at('worker1', '1.20.2'), at('worker2', '1.18.20')],
    etcd: [at('etcd on master1', '3.4.13')],
    etcdImage: 'r:5000/etcd:3.4.13-0',
  };

  it.each([
    ['that fit', {}, ['ok']],
    [
      'of an upgrade cut short',
      { running: [...base.running, at('the apiserver on master2', '1.21.0')] },
      ['versions-differ', 'kubelet-version'],
    ],
    ['of a late scheduler', { controllers: [at('kube-scheduler-master2', '1.20.1')] }, ['versions-differ']],
    ['of a newer kubelet', { kubelets: [at('worker1', '1.21.0')] }, ['kubelet-version']],
    [
      'of an older kubelet, from 1.28 on',
      { running: [at('the apiserver on master1', '1.28.7')], kubelets: [at('worker1', '1.25.16')] },
      ['ok'],
    ],
    ['of a much older kubelet', { kubelets: [at('worker1', '1.17.9')] }, ['kubelet-version']],
    ["of etcd's members", { etcd: [...base.etcd, at('etcd on master2', '3.4.23')] }, ['versions-differ']],
    ['of an etcd that loses data', { etcdImage: 'r:5000/etcd:3.5.0-0' }, ['etcd-version']],
  ])('%s', (_, more, expected) => {
    expect(versions.judge({ ...base, ...more }, dockerRuntime).map(({ code }) => code)).toEqual(expected);
  });

  it('of kubelets are fixed by a command that works although yum excludes the packages', () => {
    const [found] = versions.judge(
      { ...base, kubelets: [at('w1', '1.21.0'), at('w2', '1.17.9')] },
      dockerRuntime,
    );
    expect(found?.fix).toContain('`yum -y --disableexcludes=all downgrade kubelet-1.20.2 && ');
    expect(found?.fix).toContain('For the others, run `kube-el7-install upgrade 1.20.2` here');
  });
});
