#!/bin/sh
# check-apiserver.sh [ADDRESS...]: succeeds if this master may have the VIP. keepalived runs it every five seconds. Written by kube-el7-install.
# ADDRESS: the other masters. A master releases the VIP only if its own apiserver has definitely failed, and another one is healthy or this one is cut off. If all have failed, the VIP stays.
# WORK is the directory of its state. keepalived 1.3.5, and 2.1 to 2.2, may start it again while it still runs
# (vrrp_script_thread of vrrp_scheduler.c), which is harmless.
work=${WORK:-/run/kube-el7-install}
# For the watchdog of start.sh.
true >"$work/unchecked"
# The address at which the others check this master: an apiserver need not listen on the loopback address, or have it in its certificate.
own=127.0.0.1
[ ! -s "$work/own" ] || read -r own <"$work/own"
# Before Kubernetes 1.14, /healthz succeeds even if etcd has no leader (kubernetes#72896).
healthz_needs_quorum={{healthzNeedsQuorum}}

# well SECONDS ADDRESS [SECONDS TO CONNECT]: succeeds if the apiserver is healthy. If its etcd does not answer, it reports that after two seconds (DefaultHealthcheckTimeout of k8s.io/apiserver).
# Not /readyz or /livez: in 1.16 they do not check etcd (kubernetes/kubernetes#82712), and an apiserver is useless without its etcd.
well() {
  status=$(curl --silent --fail --max-time "$1" ${3:+--connect-timeout "$3"} --output /dev/null --write-out '%{http_code}' --noproxy '*' \
    --cacert /etc/kubernetes/pki/ca.crt "https://$2:6443/healthz")
  failed=$?
  # With --anonymous-auth=false, the answer only shows that the apiserver runs.
  [ "$status" = 401 ] || [ "$failed $healthz_needs_quorum" = '0 no' ] || return "$failed"
  [ "$2" != "$own" ] || etcd_works
}

# Fails only if etcd here has no leader, hangs or has stopped. Not its /health, which an alarm makes false on all masters.
etcd_works() {
  metrics=$(fetch http://127.0.0.1:2381/metrics)
  case "$? $metrics" in
  '28 '* | *'etcd_server_has_leader 0'*) return 1 ;;
  # A site may have moved the metrics to another address.
  '7 '*) fetch "http://$own:2379/" >/dev/null || [ "$?" != 7 ] ;;
  esac
}

# Succeeds if another apiserver is healthy now. All are checked at the same time. A host that is off takes two seconds.
another_is_well() {
  asked= patience=2
  # A master whose apiserver has not started yet cannot replace one that is only slow.
  [ "$state $code" != 'new 7' ] || patience=10
  for one in "$@"; do
    well "$patience" "$one" 2 &
    asked="$asked $!"
  done
  for one in $asked; do
    wait "$one"
    case $? in
    0) return 0 ;;
    # Its certificate is not valid for this host, but it runs. That is enough if this host cannot serve the API.
    60) if [ "$code" = 7 ] || clock_is_behind || has_other_cas; then return 0; fi ;;
    esac
  done
  return 1
}

# Succeeds if this script seems to be from the future, as after a boot with an empty battery of the hardware clock.
clock_is_behind() { echo >"$work/now" && [ "$0" -nt "$work/now" ]; }

# Succeeds if this host seems to be from before a rotation of the CAs: its etcd cannot reach the others then.
# If the certificate here is invalid too, all have probably expired, and one master must keep the VIP.
has_other_cas() { [ "$code" != 60 ] && ! etcd_works; }

# Without its address, as after a DHCP lease has ended, a master hears no other one, and keepalived takes the VIP. It does not notice
# that itself if unicast_src_ip is set (netlink_if_address_filter in keepalived_netlink.c, 2.0.20).
has_lost_address() { found=$(ip -o -4 addr show to "$own/32") && [ -z "$found" ]; }

# Prints an answer, and then only zeros if there was no connection. The kernel accepts one even for a program that is busy.
# The time is not enough: curl 7.29 rounds it to milliseconds.
fetch() { curl --silent --max-time 2 --noproxy '*' --write-out ' connected=%{size_request},%{time_connect}' "$@"; }

# Succeeds if etcd here has no leader, and no other master's kubelet accepts a connection. A master that can send but not receive, as with a
# firewall that drops everything, cannot see that the others are healthy. But they hear its advertisements, and leave the VIP to it.
is_cut_off() {
  [ "$#" != 0 ] || return 1
  case $(fetch http://127.0.0.1:2381/metrics) in
  *'etcd_server_has_leader 0'*) ;;
  *' connected='*[1-9]*) return 1 ;;
  esac
  answers=$(for one; do fetch --output /dev/null "http://$one:10250/" & done)
  case $answers in *[1-9]*) return 1 ;; esac
}

give_up() {
  another_is_well "$@" || is_cut_off "$@" || exit 0
  if [ "$state" != new ]; then
    # If all had failed until now, this one may be healthy again too.
    [ "$state" = well ] && well 2 "$own" && exit 0
    echo given-up >"$work/state"
  fi
  exit 1
}

# The list of masters may have changed, also while this host was down. Comparing the times starts no program.
template=${0%/*}/keepalived.conf.template
if [ -e "$template" ] && [ -e "$work/seen" ] && { [ "$template" -nt "$work/seen" ] || [ "$template" -ot "$work/seen" ]; }; then
  sh "${0%/*}/start.sh" reload &
fi

# A restart of the network creates a bond or a VLAN anew. keepalived 1.3.5 and 2.2.7 then never take the VIP again
# (keepalived#905, #2564), so it is ended, and the kubelet starts it again.
[ ! -e "$work/indexes" ] || while read -r index file; do
  [ -r "$file" ] && read -r now <"$file" && [ "$now" != "$index" ] || continue
  read -r pid _ <"$work/started" && kill "$pid"
  exit 1
done <"$work/indexes"

# Before 2.0, keepalived stays the owner of a VIP that NetworkManager has removed. One failed check makes it start over.
if [ -s "$work/unwatched" ] && read -r vip <"$work/unwatched" && found=$(ip -o -4 addr show to "$vip/32"); then
  [ -s "$work/held" ] && had=yes || had=no
  printf %s "$found" >"$work/held"
  [ -n "$found" ] || [ "$had" = no ] || exit 1
fi

# new: not healthy since the pod started. given-up: healthy before; it is a candidate again after three successful checks in a row.
state=new
[ ! -e "$work/state" ] || read -r state <"$work/state"
good=0 refused=0 seconds=4
while :; do
  well "$seconds" "$own"
  code=$?
  if [ "$code" != 0 ] && [ "$#" != 0 ] && has_lost_address; then
    echo given-up >"$work/state"
    exit 1
  fi
  case $code in
  0)
    good=$((good + 1))
    [ "$state" = given-up ] && [ "$good" -lt 3 ] || break
    ;;
  # Nothing listens on the port. After two seconds without a change, that is certain.
  7)
    good=0 refused=$((refused + 1))
    [ "$state" = well ] && [ "$refused" -lt 3 ] || give_up "$@"
    ;;
  # A timeout or an unhealthy answer: the apiserver may only be busy, so three checks in a row must fail.
  *)
    [ "$state" = well ] || give_up "$@"
    slow=0
    [ ! -s "$work/slow" ] || read -r slow <"$work/slow"
    slow=$((slow + 1))
    echo "$slow" >"$work/slow"
    [ "$slow" -lt 3 ] || give_up "$@"
    exit 0
    ;;
  esac
  seconds=2
  sleep 1
done
[ "$state" = well ] || echo well >"$work/state"
[ ! -s "$work/slow" ] || : >"$work/slow"
exit 0
