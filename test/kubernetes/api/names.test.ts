import { describe, expect, it } from 'vitest';
import { swapJob, swapName } from '../../../source/kubernetes/etcd/swap';
import { masterSecret } from '../../../source/kubernetes/masters/secret';
import { jobName, labelValue, objectName } from '../../../source/kubernetes/api/names';

/** Valid object names (IsDNS1123Subdomain of k8s.io/apimachinery) and label values (IsValidLabelValue). */
const SUBDOMAIN = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/;
const LABEL = /^[a-z0-9]([-a-z0-9_.]*[a-z0-9])?$/;

/** Host names on AWS (private DNS names of the regions), and other long ones. */
const LONG = [
  'ip-172-31-100-200.eu-central-1.compute.internal',
  'ip-172-31-100-200.ap-southeast-1.compute.internal',
  'ip-172-31-100-200.us-gov-west-1.compute.internal',
  'kubernetes-master-0001.datacenter-north.production.example.org',
  `${'a'.repeat(36)}.b`,
  // The cut falls on a dot, and on several dashes.
  ...[23, 24, 25].map(length => `${'m'.repeat(length)}.${'y'.repeat(30)}`),
  `${'m'.repeat(24)}--${'z'.repeat(37)}`,
  'm'.repeat(63),
];

describe("the names of a host's API objects", () => {
  it.each(LONG)('are valid for %s', hostname => {
    expect(hostname.length).toBeLessThanOrEqual(63);
    const job = swapName({ hostname, address: '10.0.0.1' });
    expect(job.length).toBeLessThanOrEqual(63);
    for (const name of [job, masterSecret(hostname)]) expect(name).toMatch(SUBDOMAIN);
    // The controller puts the Job's name into a label of its pods.
    expect(job).toMatch(LABEL);
    expect(labelValue(hostname)).toBe(hostname);
  });

  it('are the same as in existing clusters', () => {
    expect(swapName({ hostname: 'master1', address: '10.0.0.1' })).toBe('kube-el7-install-etcd-swap-master1');
    // 36 characters: the longest hostname for which earlier versions could create the Job.
    const longest = 'ip-172-31-100-200.ec2.internal.examp';
    expect(swapName({ hostname: longest, address: '10.0.0.1' })).toBe(
      `kube-el7-install-etcd-swap-${longest}`,
    );
    expect(masterSecret('m'.repeat(63))).toBe(`kube-el7-install-master-${'m'.repeat(63)}`);
  });

  it('are the same in every run and differ from host to host', () => {
    const hosts = Array.from(
      { length: 300 },
      (_, at) => `ip-172-31-${at}-200.eu-central-1.compute.internal`,
    ).flatMap(name => [name, name.replace('internal', 'example')]);
    expect(new Set(hosts.map(name => jobName('etcd-swap', name))).size).toBe(hosts.length);
    expect(jobName('etcd-swap', hosts[0] ?? '')).toBe(jobName('etcd-swap', hosts[0] ?? ''));
    // Clusters use this name: changing it would leave the Job of an interrupted run behind.
    expect(jobName('etcd-swap', 'ip-172-31-100-200.eu-central-1.compute.internal')).toMatchInlineSnapshot(
      `"kube-el7-install-etcd-swap-ip-172-31-100-200.eu-cent-098980dfff"`,
    );
  });

  it('stay within the length limits of objects and labels for any hostname', () => {
    for (const length of [64, 100, 200, 253]) {
      const hostname = 'a.b-c'.repeat(60).slice(0, length - 1) + 'd';
      expect(objectName('master', hostname).length).toBeLessThanOrEqual(253);
      expect(objectName('master', hostname)).toMatch(SUBDOMAIN);
      expect(labelValue(hostname).length).toBeLessThanOrEqual(63);
      expect(labelValue(hostname)).toMatch(LABEL);
    }
  });

  it('are shortened without shortening the nodeName of the Job', () => {
    const hostname = LONG[0] ?? '';
    const { spec } = swapJob({ hostname, address: '10.0.0.1' }, 'image', 'true') as unknown as {
      readonly spec: { readonly template: { readonly spec: { readonly nodeName: string } } };
    };
    expect(spec.template.spec.nodeName).toBe(hostname);
  });
});
