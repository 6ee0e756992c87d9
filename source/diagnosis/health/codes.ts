/**
 * All problems, most urgent first. Automation matches on the codes, so they are stable; docs/doctor.md describes each.
 * fatal: something is broken, or the next failure breaks it. warning: it works, but will fail soon or after the next restart.
 * ok: a notice, which changes neither the verdict nor the exit code.
 */
export const CODES = {
  'etcd-data': 'fatal',
  'etcd-quorum-lost': 'fatal',
  'etcd-certificate': 'fatal',
  'etcd-unchecked': 'fatal',
  'restore-unfinished': 'fatal',
  'etcd-no-leader': 'fatal',
  'etcd-alarm': 'fatal',
  'etcd-log-shortened': 'fatal',
  'runtime-down': 'fatal',
  'kubelet-down': 'fatal',
  'certificate-expired': 'fatal',
  'certificate-damaged': 'fatal',
  'etcd-stalled': 'fatal',
  'etcd-link': 'fatal',
  'api-silent': 'fatal',
  'vip-silent': 'fatal',
  'vip-owner': 'fatal',
  'node-duplicate': 'fatal',
  'etcd-member': 'fatal',
  'disk-full': 'fatal',
  'apiserver-down': 'fatal',
  'dns-down': 'fatal',
  'node-not-ready': 'fatal',
  'pod-network': 'fatal',
  'pod-traffic': 'fatal',
  'pod-crashing': 'fatal',
  'pod-waiting': 'fatal',
  'pod-refused': 'fatal',
  'vip-fault': 'fatal',
  'etcd-quota': 'warning',
  'packet-loss': 'warning',
  'vip-flapping': 'warning',
  'etcd-behind': 'warning',
  'certificate-expiring': 'warning',
  'certificate-renewal': 'warning',
  'ca-rotation': 'warning',
  'snapshot-schedule': 'warning',
  'snapshot-missing': 'warning',
  'snapshot-old': 'warning',
  'disk-space': 'warning',
  'node-pressure': 'warning',
  'runtime-migration': 'warning',
  'clock-off': 'warning',
  'clock-unsynchronized': 'warning',
  'host-changed': 'warning',
  'service-disabled': 'warning',
  'etcd-slow-disk': 'warning',
  'etcd-slow-network': 'warning',
  'apiservice-unavailable': 'warning',
  'pod-restarts': 'warning',
  'pod-outdated': 'warning',
  'pod-admission': 'warning',
  'pod-token': 'warning',
  'anonymous-refused': 'warning',
  'registry-silent': 'warning',
  'image-missing': 'warning',
  'files-not-stored': 'warning',
  'files-differ': 'warning',
  'object-missing': 'warning',
  'node-address': 'warning',
  'upgrade-unfinished': 'warning',
  'versions-differ': 'warning',
  'kubelet-version': 'warning',
  'etcd-version': 'warning',
  'dns-together': 'warning',
  'etcd-growth': 'warning',
  kernel: 'warning',
  runtime: 'warning',
  'snapshot-none': 'ok',
  'network-policy-ignored': 'ok',
} as const satisfies Readonly<Record<string, 'fatal' | 'warning' | 'ok'>>;

export type Code = keyof typeof CODES;

const ORDER = Object.keys(CODES);

/** Sorts by urgency, most urgent first. */
export function byUrgency(
  { code: one }: { readonly code: string },
  { code: other }: { readonly code: string },
): number {
  return ORDER.indexOf(one) - ORDER.indexOf(other);
}
