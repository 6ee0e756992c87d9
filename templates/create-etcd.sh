# After the functions of the container runtime (source/runtime/runtime.ts), and those that flush files (source/hosts/flush.ts).
# Creates the data of a new etcd cluster with one member, by starting etcd once without a network.
# Its pod then starts with --initial-cluster-state=existing, as it will at every later start.
# Arguments: etcd's data directory, its image, the member's name and peer URL, the timeout in seconds.
# If etcd does not start, its log is printed.
set -eu
data=$1 image=$2 name=$3 url=$4 seconds=$5
place=$data/kube-el7-install-created
container=kube-el7-install-created

clear_up() {
  remove "$container" >/dev/null 2>&1 || :
  rm -rf "$place"
}
trap clear_up EXIT
trap 'exit 143' HUP INT TERM
clear_up

mkdir -p -m 700 "$place"
clients=http://127.0.0.1:2379
run_behind "$container" "$image" "$place" etcd --name="$name" --data-dir="$place" \
  --initial-cluster="$name=$url" --initial-advertise-peer-urls="$url" --listen-peer-urls=http://127.0.0.1:2380 \
  --listen-client-urls="$clients" --advertise-client-urls="$clients" >/dev/null

# Without a stack trace, which would hide the cause.
print_log() { log_of "$container" | sed '/^goroutine [0-9]/,$d' | tail -n 12; }

# docker 1.13.1-84 runs no programs in running containers. etcd logs that it has committed its own name (etcdserver/server.go, publish).
has_started() {
  run_in "$container" etcdctl --endpoints="$clients" --dial-timeout=1s endpoint health >/dev/null 2>&1 ||
    log_of "$container" 2>/dev/null | grep -q 'published .*to cluster'
}

until=$(($(date +%s) + seconds))
until has_started; do
  if ! runs "$container"; then
    print_log
    exit 1
  fi
  if [ "$(date +%s)" -ge "$until" ]; then
    print_log
    echo "timeout: etcd has not started within $seconds s"
    exit 1
  fi
  sleep 0.2
done
# On kernel 3.10, its files may be busy. It has ended all the same.
if ! remove "$container" >/dev/null && runs "$container"; then exit 1; fi
if [ ! -e "$data/member" ] || rmdir "$data/member" 2>/dev/null; then
  flush_tree "$place/member"
  mv "$place/member" "$data/member"
  flush "$data"
else
  # The site has it on another disk, as a link or a mount point. The log is last, because it marks the data as complete.
  mv "$place/member/snap" "$data/member"
  mv "$place/member/wal" "$data/member/wal.new"
  flush_tree "$data/member"
  mv "$data/member/wal.new" "$data/member/wal"
  flush "$data/member"
fi
