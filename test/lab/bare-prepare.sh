#!/bin/bash
# Gives a blank EL7 host what kubeadm needs. Usage, as root on the host: bare-prepare.sh REGISTRY VERSION [containerd]
set -euo pipefail
registry=$1
version=$2
runtime=${3-docker}

stage() { printf '%(%H:%M:%S)T %s\n' -1 "$1"; }

stage 'packages'
yum -y -q install "${runtime/containerd/containerd.io}" "kubelet-$version" "kubeadm-$version" "kubectl-$version"

stage 'host'
setenforce 0 || true
sed -i 's/^SELINUX=.*/SELINUX=permissive/' /etc/selinux/config
swapoff -a
echo br_netfilter >/etc/modules-load.d/kubernetes.conf
modprobe br_netfilter
printf 'net.bridge.bridge-nf-call-iptables = 1\nnet.ipv4.ip_forward = 1\n' >/etc/sysctl.d/90-kubernetes.conf
sysctl -q -p /etc/sysctl.d/90-kubernetes.conf
if [ "$runtime" = docker ]; then
  mkdir -p /etc/docker
  printf '{ "insecure-registries": ["%s"] }\n' "$registry" >/etc/docker/daemon.json
  systemctl enable --quiet --now docker
  cgroup_driver=$(docker info --format '{{.CgroupDriver}}') pull=(docker pull --quiet) remote=
else
  cat >/etc/containerd/config.toml <<TOML
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "$registry/pause:3.2"
[plugins."io.containerd.grpc.v1.cri".registry.mirrors."$registry"]
endpoint = ["http://$registry"]
TOML
  systemctl enable --quiet --now containerd
  cgroup_driver=cgroupfs pull=(crictl pull)
  remote='--container-runtime=remote --container-runtime-endpoint=unix:///run/containerd/containerd.sock'
fi
