#!/bin/sh
# Starts keepalived in its pod: start.sh VIP OWN TEMPLATE CONFIGURATION
# Written by kube-el7-install. It finds the interfaces at each start, because their names may change after a reboot.
# It replaces the image's start script, which would write its own configuration.
# start.sh reload: gives the running keepalived a changed list of masters, without a restart.
# start.sh loaded: succeeds if keepalived runs with the current template.
# WORK is the directory of its state. LATE is how many seconds to wait for an interface in the VIP's network, and AGAIN how often to look for one after that.
# EVERY is the watchdog's interval in seconds, and PROC stands for /proc.
set -u
umask 077
work=${WORK:-/run/kube-el7-install}

say() {
  printf 'start.sh: %s\n' "$*" >&2
}

# The lines that do not depend on the other masters. Only a new pod gets changes to these (see configurationHash).
fixed() { sed -e '/^ *unicast_peer {$/,/}$/d' -e '/^ *[a-z]*cast_src_ip /d' -e '/^ *priority /d' -e '/^ *script /d' "$1"; }

# Copies the template to `next`, because it may be replaced at any moment, and completes it. The time of `seen` is for check-apiserver.sh.
prepare() {
  next=$work/template.$$
  touch -r "$template" "$work/seen" && cat "$template" >"$next" && sed -f "$work/interfaces" "$next" >"$next.completed"
}

case $1 in
  loaded | reload)
    read -r pid template configuration <"$work/started" || { say "keepalived has not started yet"; exit 1; }
    if [ "$1" = loaded ]; then
      [ "$(cat "$template")" = "$(cat "$work/loaded")" ] && exit 0
      say "keepalived has not loaded $template"
      exit 1
    fi
    # When keepalived reloads, it ends its check, which may have started this script.
    trap '' TERM
    trap 'rm -f "$next" "$next.completed"' EXIT
    prepare || exit 1
    [ "$(cat "$next")" != "$(cat "$work/loaded")" ] || exit 0
    if [ "$(fixed "$next")" != "$(fixed "$work/loaded")" ]; then
      say "more than the list of masters has changed in $template: restart keepalived's container to load it"
      exit 1
    fi
    mv -f "$next.completed" "$configuration" && kill -HUP "$pid" && mv -f "$next" "$work/loaded"
    exit
    ;;
esac

vip=$1
own=$2
template=$3
configuration=$4
proc=${PROC:-/proc}
# The directory outlives a container.
rm -f "$work/started" "$work/held" "$work/timer"

for program in ip curl keepalived; do
  command -v "$program" >/dev/null 2>&1 && continue
  say "the image has no $program, which is required: set another image with KEEPALIVED_IMAGE"
  exit 1
done

# "INTERFACE ADDRESS/LENGTH" for each address of this host
addresses() {
  ip -o -4 addr show | sed -n 's/^[0-9]*: *\([^ :@]*\)[^ ]* *inet \([^ ]*\) .*$/\1 \2/p'
}

# A killed keepalived leaves the VIP on the interface, and another master may have it by now.
addresses | while read -r interface address; do
  [ "$address" = "$vip/32" ] || continue
  say "removing $vip from $interface, where an earlier keepalived left it"
  ip addr del "$vip/32" dev "$interface"
done

# The interface to the other masters, and the interface in whose network the VIP is: usually the same.
told=no
late=${LATE:-30}
while :; do
  own_interface=$(addresses | sed -n "s|^\([^ ]*\) $own/.*\$|\1|p" | head -n 1)
  route=$(ip -o -4 route get "$vip" 2>/dev/null)
  interface=$(printf '%s\n' "$route" | sed -n 's/^.* dev \([^ ]*\).*$/\1/p' | head -n 1)
  if [ -n "$own_interface" ] && [ -n "$interface" ]; then
    # Until a second interface has its address, as after a boot, the default route leads to the VIP.
    case $route in *' via '*) [ "$late" -gt 0 ] || break ;; *) break ;; esac
    late=$((late - 1))
  fi
  [ "$told" = yes ] || say "waiting until this host has the address $own and an interface in the network of $vip"
  told=yes
  sleep 1
done

case $route in
  local*)
    say "$vip is an address of $interface that was not set by keepalived: remove it, it is the cluster's VIP"
    exit 1
    ;;
  *' via '*)
    say "the route to $vip uses a router: the VIP must be an address in the masters' network"
    # If an interface in that network comes up even later, keepalived ends, and its next start uses that interface.
    while sleep "${AGAIN:-10}" && kill -0 $$; do
      # Not `scope link`: older versions of busybox have no such filter.
      [ -z "$(ip -o -4 route show to match "$vip" | sed -n '/ via /d; /^[0-9]/p')" ] || kill $$
    done >/dev/null 2>&1 &
    ;;
esac

tracked='/@tracked@/d'
[ "$interface" = "$own_interface" ] || tracked='s/@tracked@//'
printf '%s\n' "$tracked" "s/@own@/$own_interface/" "s/@interface@/$interface/" >"$work/interfaces"
prepare && mv -f "$next.completed" "$configuration" && mv -f "$next" "$work/loaded" || exit 1
echo "$own" >"$work/own"
# For check-apiserver.sh: the index of each interface, and the VIP if keepalived does not watch it.
for file in "/sys/class/net/$own_interface/ifindex" "/sys/class/net/$interface/ifindex"; do
  [ ! -r "$file" ] || echo "$(cat "$file") $file"
done >"$work/indexes"
version=$(keepalived --version 2>&1)
case $version in 'Keepalived v1.'*) echo "$vip" ;; esac >"$work/unwatched"
echo "$$ $template $configuration" >"$work/started"
say "this master uses $interface for $vip"

# listens PORT: in hexadecimal. The kernel lists the listening sockets first (proc_net_tcp.rst).
listens() {
  for table in tcp6 tcp; do
    while read -r _ socket _ state _; do
      case "$socket $state" in *":$1 0A") return 0 ;; *' 0A' | *' st') ;; *) break ;; esac
    done <"$proc/net/$table"
  done
  return 1
}

hangs() {
  for file in "$proc"/[0-9]*/stat; do
    read -r _ _ state _ <"$file" && [ "$state" = D ] && return 0
  done
  return 1
}

# release REASON: ends keepalived, unless it has no peers.
release() {
  while read -r word _; do
    [ "$word" = unicast_peer ] || continue
    kill $$
    say "releasing the VIP: $1" 2>>"/proc/$$/fd/2"
    exit
  done <"$configuration"
}

# The host's disk, and that of the images. An XFS that has shut down refuses stat.
test_disks() { [ -e "${template%/*}" ] && [ -e /bin/sh ] || release "a disk has failed"; }

# keepalived keeps the VIP if it cannot start its check, or cannot kill it (lib/notify.c, vrrp_script_child_thread).
# So this shell stays, and uses only its built-in commands.
watchdog() {
  # Rounds without a check, from the first one on: the check of an earlier version does not empty the file.
  missed=
  while echo >"$work/unchecked"; pause && kill -0 $$; do
    test_disks
    [ -s "$work/unchecked" ] && missed=${missed:+$((missed + 1))} || missed=0
    # Longer than the check's timeout and interval.
    [ "${missed:-0}" -ge 7 ] || continue
    # The DaemonSet has restored the directory by now, but only a new container sees that.
    [ -e "$template" ] || release "${template%/*} was deleted"
    hangs && pause && hangs && release "the check hangs, probably on a disk"
    # 6443 and 2379. All masters may be out of processes at once, and still serve the API.
    listens 192B && listens 094B || release "the check does not start, and the apiserver or etcd has stopped"
  done
}

if echo | read -r -t 60 _ 2>/dev/null && mkfifo "$work/timer"; then
  pause() { read -r -t "${EVERY:-6}" _ <&3 || :; }
else
  # dash has no `read -t`. Its watchdog ends if it cannot start a process.
  pause() { sleep "${EVERY:-15}" || { test_disks; sleep 1; }; }
fi
watchdog 3<>"$work/timer" >/dev/null 2>&1 &

# A build without LVS lacks --vrrp, and would read it as --vrrp_pid, with the next flag as its value.
case $version in *' LVS '*) only=--vrrp ;; *) only= ;; esac
exec keepalived $only --use-file="$configuration" --dont-fork --log-console
