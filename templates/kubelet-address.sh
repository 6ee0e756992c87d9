#!/bin/sh
# Runs before each start of the kubelet: finds this host's address in the cluster, and passes it to the kubelet as --node-ip.
# Written by kube-el7-install. kubelet-address.sh NODE_SUBNET SERVICE_SUBNET OUTPUT, where NODE_SUBNET may be empty.
# A --node-ip that is set by kubeadm, or in /etc/sysconfig/kubelet, comes later on the kubelet's command line and overrides it.
# Environment: ROOT, for tests.
set -u
umask 077
subnet=$1
services=$2
output=$3
kubernetes=/etc/kubernetes
# The address at the last start as a node. After a power failure, DNS or a network card may be late.
last_file=${ROOT:-}/var/lib/kubelet/node-address
last=$(cat "$last_file" 2>/dev/null)

say() { echo "kubelet-address.sh: $*" >&2; }

# Converts an address to a number.
number() {
  rest=$1.
  number=0
  for _ in 1 2 3 4; do
    number=$((number * 256 + ${rest%%.*}))
    rest=${rest#*.}
  done
}

# in_subnet ADDRESS NETWORK/LENGTH
in_subnet() {
  number "$1"
  asked=$number
  number "${2%/*}"
  size=$((1 << (32 - ${2#*/})))
  [ $((asked / size)) = $((number / size)) ]
}

# "INTERFACE ADDRESS LENGTH REST" for each address at which other hosts can reach this host, without those of pods, containers, virtual machines and the management controller.
addresses() {
  ip -4 -o addr show scope global |
    sed -n 's|^[0-9]*: *\([^ :@]*\)[^ ]* *inet \([0-9.]*\)\( peer [0-9.]*\)\{0,1\}/\([0-9]*\) \(.*\)$|\1 \2 \4 \5|p' |
    grep -Ev '^(lo|cni[0-9]*|flannel[.0-9-].*|docker([0-9]*|_gwbridge)|br-[0-9a-f]{12}|kube-(ipvs.*|bridge|dummy-if)|cbr[0-9].*|ovn0|nodelocaldns|cali.*|tunl[0-9].*|vxlan\.calico|weave.*|vethwe.*|cilium.*|lx[cd].*|veth.*|virbr.*|vnet.*|podman.*|nerdctl.*) |^[^ ]* 169\.254\.'
}

# The source address of packets to another address.
source_towards() { ip -4 -o route get "$1" 2>/dev/null | sed -n 's/^.* src \([0-9.]*\).*$/\1/p' | head -n 1; }

device_of() { printf '%s\n' "$own" | while read -r device address _; do [ "$address" != "$1" ] || echo "$device"; done | head -n 1; }
is_own() { [ -n "$1" ] && [ -n "$(device_of "$1")" ]; }

# Secondary addresses, such as a VIP, may move to another host.
settled() {
  printf '%s\n' "$own" | while read -r device address length rest; do
    case " $rest " in *' secondary '*) continue ;; esac
    if [ "$length" = 32 ] && printf '%s\n' "$own" | grep "^$device " | grep -qv "^$device [0-9.]* 32 "; then continue; fi
    echo "$device $address"
  done
}

# The addresses of the apiserver that this node joins or has joined.
server() {
  for file in "${ROOT:-}$kubernetes/kubelet.conf" "${ROOT:-}$kubernetes/bootstrap-kubelet.conf"; do
    name=$(sed -n 's|^ *server: *"\{0,1\}https://\([^:/"]*\).*$|\1|p' "$file" 2>/dev/null | head -n 1)
    [ -n "$name" ] || continue
    getent ahostsv4 "$name" | sed 's/ .*//' | uniq
    return
  done
}

recorded() {
  for name in kube-apiserver etcd-cluster etcd-init; do
    sed -n 's#^.*--advertise-\(address=\|client-urls=https://\)\([0-9.]*\).*$#\2#p' "${ROOT:-}$kubernetes/manifests/$name.yaml" 2>/dev/null
  done
}

find_address() {
  if [ -n "$subnet" ]; then
    for one in $(settled | sed 's/.* //') $(printf '%s\n' "$own" | sed 's/^[^ ]* \([^ ]*\).*$/\1/'); do
      if in_subnet "$one" "$subnet"; then
        echo "$one"
        return
      fi
    done
    say "this host has no address in NODE_SUBNET $subnet"
    # Otherwise the kubelet would take another card's address. It reports this one as soon as the host has it again.
    [ -z "$own" ] || [ -z "$last" ] || ! in_subnet "$last" "$subnet" || echo "$last"
    return
  fi
  # A master keeps the address in its manifests: while it has the VIP, the route to the VIP tells nothing.
  for one in $(recorded); do
    is_own "$one" && echo "$one" && return
  done
  servers=$(server)
  [ -z "$servers" ] && is_own "$last" && echo "$last" && return
  # The apiserver is on this host. A VIP that this master has at the moment does not count.
  for one in $servers; do
    settled | grep -q " $one\$" && echo "$one" && return
  done
  named=
  for one in $(getent ahostsv4 "$(hostname)" | sed 's/ .*//' | uniq); do
    printf '%s\n' "$servers" | grep -qxF "$one" && continue
    is_own "$one" && named="$named $one"
  done
  for one in $servers; do
    is_own "$one" && continue
    source=$(source_towards "$one")
    is_own "$source" || continue
    # The host's name is more reliable than a route, unless it resolves to several addresses.
    case "${named:-" $source"} " in *" $source "*) echo "$source" && return ;; esac
  done
  # Several tell nothing: on EL7, a name that nobody else knows resolves to all addresses of the host (nss-myhostname).
  case $named in
    '' | ' '*' '*) ;;
    *) echo "${named# }" && return ;;
  esac
  # 192.0.2.1 is reserved for documentation (RFC 5737): looking up its route sends no packets.
  source=$(source_towards 192.0.2.1)
  if is_own "$source"; then
    echo "$source"
  elif [ "$(settled | sed 's/ .*//' | sort -u | wc -l)" -eq 1 ]; then
    settled | sed -n '1s/.* //p'
  fi
}

own=$(addresses)
address=$(find_address)
mkdir -p "${output%/*}"
if [ -z "$address" ]; then
  rm -f "$output"
  say 'it is not clear which address this host has in the cluster: the kubelet selects one itself'
  exit 0
fi
# kubeadm's flags come first, because this replaces the variable that contains them (10-kubeadm.conf).
echo "KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=$kubernetes/bootstrap-kubelet.conf --kubeconfig=$kubernetes/kubelet.conf --node-ip=$address" >"$output"
if [ "$address" != "$last" ] && { [ -e "${ROOT:-}$kubernetes/kubelet.conf" ] || [ -e "${ROOT:-}$kubernetes/bootstrap-kubelet.conf" ]; }; then
  mkdir -p "${last_file%/*}" && echo "$address" >"$last_file"
fi

# Packets from this host to a Service need a route before kube-proxy rewrites them, and there is none without a default route.
if ! ip -4 -o route get "${services%/*}" >/dev/null 2>&1; then
  device=$(device_of "$address")
  ip -4 route add "$services" dev "$device" src "$address" && say "packets of this host to Services ($services) use $device, because it has no default route"
fi
exit 0
