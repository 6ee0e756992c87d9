# After the functions of the container runtime (source/runtime/runtime.ts).
# start_alone CONTAINER IMAGE DIRECTORY DATA MEMBER SECONDS
# Starts etcd as a cluster of one member without a network, and waits until it has read its log. DATA is a copy in DIRECTORY.
# Returns 7 if etcd has exited, and 8 if it does not answer in time. The container stays.
peers=http://127.0.0.1:2380
clients=http://127.0.0.1:2379

start_alone() {
  alone=$1 alone_image=$2 alone_directory=$3 alone_data=$4 alone_member=$5
  deadline=$(($(date +%s) + $6)) pause=1
  while :; do
    start_etcd --force-new-cluster || return 1
    await_etcd answers && return 0
    ended=$?
    log_of "$alone" | grep -q 'ConfChange Type should be' || return "$ended"
    # Before 3.4.14, that flag panics if a learner was added after raft's last snapshot (etcd#12288).
    # Without it, etcd has no quorum, but applies its log, and saves later snapshots.
    remove "$alone" >/dev/null
    snapshots=$(raft_snapshots)
    start_etcd --snapshot-count=1 || return 1
    await_etcd has_saved || return
    sleep $((pause *= 2))
    remove "$alone" >/dev/null
  done
}

# No quota: with the default one, a database of more than 2 GiB would get the alarm NOSPACE (etcdserver/quota.go).
start_etcd() {
  run_behind "$alone" "$alone_image" "$alone_directory" etcd --name="$alone_member" --data-dir="$alone_data" \
    --quota-backend-bytes=-1 --initial-cluster="$alone_member=$peers" --listen-peer-urls="$peers" \
    --initial-advertise-peer-urls="$peers" --listen-client-urls="$clients" --advertise-client-urls="$clients" "$@" >/dev/null
}

await_etcd() {
  while [ "$(date +%s)" -lt "$deadline" ]; do
    runs "$alone" || return 7
    "$1" && return 0
    sleep 0.3
  done
  echo 'etcd has not read its log in time' >&2
  return 8
}

# From 3.5 on, `endpoint health` fails if the data has an alarm.
answers() { run_in "$alone" etcdctl --endpoints="$clients" --dial-timeout=1s get health >/dev/null 2>&1; }
raft_snapshots() { echo "$alone_data"/member/snap/*.snap; }
has_saved() { [ "$(raft_snapshots)" != "$snapshots" ]; }
