/** The CPU that the pods of a master request, in millicores. */
export const CPU_REQUESTS = {
  /** All three pods, as kubeadm sets it (cmd/kubeadm/app/phases/controlplane). */
  controlPlane: 550,
  /** One replica, as kubeadm sets it (cmd/kubeadm/app/phases/addons/dns). */
  coredns: 100,
  etcd: 100,
  flannel: 100,
  dnsJob: 5,
  keepalived: 100,
  masters: 10,
  /**
   * Without a request, the Job gets almost no CPU time while the control plane starts, even when it has stopped the member.
   * This much fits into one allocatable CPU, beside a master's pods and a replica of CoreDNS.
   */
  swap: 40,
} as const;

/** The request as a manifest has it: "100m". */
export function cpuOf(pod: keyof typeof CPU_REQUESTS): string {
  return `${CPU_REQUESTS[pod]}m`;
}
