#!/bin/sh
# Written by kube-el7-install. From 1.18 on, kubeadm refuses to join while the Node of a predecessor is Ready. It has
# written the cluster's CA by then, and refuses the next attempt because of that file (cmd/kubeadm/app/cmd/phases/join/kubelet.go).
# Environment: ROOT, for tests.
set -u
pki=${ROOT:-}/etc/kubernetes/pki

# kubeadm writes the kubelet's configuration once it has accepted the node.
is_node() { [ -e "${ROOT:-}/var/lib/kubelet/config.yaml" ] || [ -e "${ROOT:-}/etc/kubernetes/kubelet.conf" ]; }

while ! is_node && pgrep -x kubeadm >/dev/null; do sleep 0.2; done
# With other files beside it, the CA is the site's own.
is_node || [ "$(ls -A "$pki" 2>/dev/null)" != ca.crt ] || rm -f "$pki/ca.crt"
