# Observes etcd on this master, and performs what etcd-decision.sh decides.

attempt_file=$etcd_data/kube-el7-install-attempt

# Sets `etcd_state`, for the report, and `etcd_pending`, while an etcd has to end.
sync_etcd() {
  begun_attempt=$(cat "$attempt_file" 2>/dev/null)
  remember_data
  step_etcd
  # What follows a stop depends on what is left after it.
  case $decision in stop-removed-member | stop-earlier-attempt | stop-init-pod) step_etcd ;; esac
}

step_etcd() {
  observe_etcd
  decision=$(decide_etcd)
  apply_etcd "$decision"
}

# Sets the other variables that etcd-decision.sh reads.
observe_etcd() {
  attempt_with_data=$(cat "$state_dir/etcd-had-data" 2>/dev/null)
  init_hidden=no has_member_dir=no has_wal=no peer_port_open=unknown member_mounted=unknown
  # A swap or a restore may begin or end meanwhile, so look for the hidden manifest after each of the others.
  read_kind "$init_manifest"
  init_kind=$kind
  [ ! -e "$hidden_init_manifest" ] || init_hidden=yes
  read_kind "$cluster_manifest"
  cluster_kind=$kind
  [ ! -e "$hidden_init_manifest" ] || init_hidden=yes
  [ ! -e "$etcd_data/member" ] || has_member_dir=yes
  ! wal_exists || has_wal=yes
  # The table of sockets is slow to read on a busy host, and only a removal and a new attempt need it. 2380 is 094C.
  case $turn in
  "start $begun_attempt") ;;
  out | 'start '*)
    peer_port_open=no member_mounted=no
    ! grep -q ':094C [0:]* 0A' "${ROOT:-}/proc/net/tcp" "${ROOT:-}/proc/net/tcp6" 2>/dev/null || peer_port_open=yes
    ! grep -q " $etcd_data/member[ /]" "${ROOT:-}/proc/mounts" 2>/dev/null || member_mounted=yes
    ;;
  esac
}

# read_kind MANIFEST: sets `kind` to none, waiting or Pod.
read_kind() {
  if [ ! -s "$1" ]; then
    kind=none
  elif grep -qE '^kind: +.?Pod([^E]|$)' "$1"; then
    kind=Pod
  else
    kind=waiting
  fi
}

# `member` and `wal` alone prove nothing: they may be the mount points of disks that are not there.
wal_exists() {
  set -- "$etcd_data"/member/wal/*.wal
  [ -e "$1" ]
}

# apply_etcd DECISION. The kubelet stops a pod when its manifest is deleted.
apply_etcd() {
  etcd_state=wait etcd_pending=no attempt=${turn#* }
  case $1 in
  keep-member) etcd_state=cluster ;;
  stop-init-pod)
    rm -f "$init_manifest"
    log_action 'stopped the init pod, which the cluster pod has replaced'
    ;;
  restore-cluster-pod)
    write_manifest etcd-cluster.yaml "$cluster_manifest" Pod
    log_action 'restored etcd-cluster.yaml'
    etcd_state=cluster
    ;;

  stage-cluster-pod) stage_pod "$cluster_manifest" ;;
  stage-pods)
    stage_pod "$cluster_manifest"
    stage_pod "$init_manifest"
    ;;
  stop-and-stage-pods)
    stage_pod "$cluster_manifest"
    rm -f "$init_manifest"
    log_action 'stopped etcd, which waits again'
    stage_pod "$init_manifest"
    ;;

  stop-earlier-attempt)
    # Deleted, not staged: the kubelet keeps a pod for up to twenty seconds if its manifest becomes invalid.
    rm -f "$init_manifest"
    log 'stopped etcd of an earlier attempt'
    apply_etcd await-earlier-attempt
    ;;
  await-earlier-attempt) etcd_state='wait, etcd of an earlier attempt is still ending' etcd_pending=yes ;;
  begin-attempt)
    begin_attempt
    apply_etcd continue-attempt
    ;;
  continue-attempt)
    stage_pod "$cluster_manifest"
    start_init_pod
    record_cluster_id
    etcd_state=$turn
    ;;

  stop-removed-member)
    rm -f "$init_manifest" "$cluster_manifest" "$hidden_init_manifest" "$manifests/.etcd-cluster.yaml"
    log_action 'stopped etcd, which is removed from the cluster'
    apply_etcd await-removed-member
    ;;
  await-removed-member) etcd_state='wait, etcd is still ending' etcd_pending=yes ;;
  report-out) etcd_state=out ;;

  refuse-lost-data) etcd_state="refused: etcd's data is gone; run kube-el7-install readd-member" ;;
  refuse-mounted-disk) etcd_state='refused: a disk is mounted in /var/lib/etcd/member; remove it from /etc/fstab, and reboot' ;;
  refuse-unnamed-attempt) etcd_state='refused: the attempt has no name' ;;
  # The subshell that decides was killed, as after a lack of memory.
  *) restart_container 'there is no decision about etcd' ;;
  esac
}

# stage_pod MANIFEST: writes it in a form that the kubelet ignores, if it is missing or outdated. A running pod stays.
stage_pod() {
  read_kind "$1"
  case $kind in
  Pod) return 0 ;;
  waiting) [ "$(cat "$1")" != "$(secret_value "${1##*/}")" ] || return 0 ;;
  esac
  write_manifest "${1##*/}" "$1" PodERROR
  log "${1##*/} is written, but not started yet"
}

# Moves earlier data aside, and only then records the attempt: if the script is killed in between, the attempt begins again.
begin_attempt() {
  if [ -e "$etcd_data/member" ]; then
    earlier=$etcd_data/member.before-$attempt
    [ ! -e "$earlier" ] || earlier=$earlier.$(date +%s)
    mv "$etcd_data/member" "$earlier" || exit_unwritable "$earlier"
    log_action "moved etcd's earlier data to ${earlier##*/}"
  fi
  {
    mkdir -p "$etcd_data" && chmod 700 "$etcd_data" && echo "$attempt" >"$attempt_file.new" && flush "$attempt_file.new" &&
      mv -f "$attempt_file.new" "$attempt_file"
  } || exit_unwritable "$attempt_file"
}

# Goes by what was observed: a manifest that has gone since then was hidden by a swap.
start_init_pod() {
  [ "$init_kind" != Pod ] || return 0
  write_manifest etcd-init.yaml "$init_manifest" Pod
  log_action "started etcd, attempt $attempt"
}

# Records the ID of the cluster to which the member is added: after a restore, it is not the one that this host knows.
# The Secret has "ATTEMPT ID", because the value may be left from an earlier attempt.
record_cluster_id() {
  # A restore on this host has replaced the data of that attempt, and the ID with it.
  [ ! -e "$etcd_data/member/kube-el7-install-restored" ] || return 0
  given=$(secret_value etcd-cluster-id)
  [ "${given% *}" = "$attempt" ] && [ "${given#* }" != "$(cat "$state_dir/etcd-cluster-id" 2>/dev/null)" ] || return 0
  {
    mkdir -p "$state_dir" && echo "${given#* }" >"$state_dir/.etcd-cluster-id" && flush "$state_dir/.etcd-cluster-id" &&
      mv -f "$state_dir/.etcd-cluster-id" "$state_dir/etcd-cluster-id" && flush "$state_dir"
  } || exit_unwritable "$state_dir/etcd-cluster-id"
}

# Records that the member had data: if it came back without, it could lose writes that it had acknowledged.
remember_data() {
  [ "$secret_has_init" = yes ] && [ -n "$begun_attempt" ] && [ -e "$etcd_data/member" ] || return 0
  [ "$begun_attempt" != "$(cat "$state_dir/etcd-had-data" 2>/dev/null)" ] || return 0
  mkdir -p "$state_dir" && echo "$begun_attempt" >"$state_dir/etcd-had-data"
  # Data that appears after a check and is deleted before the next one must not go unnoticed.
  force_check
}

# This container's mount follows a directory that is renamed or deleted on the host. A new container gets the one that has the name now.
exit_if_data_moved() {
  mount_source=''
  { while read -r _ _ _ from point _; do [ "$point" != /var/lib/etcd ] || mount_source=$from; done <"${ROOT:-}/proc/self/mountinfo"; } 2>/dev/null
  : "${first_mount_source:=$mount_source}"
  [ "$mount_source" = "$first_mount_source" ] || restart_container '/var/lib/etcd was moved or deleted on the host'
}
