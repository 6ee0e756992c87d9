#!/bin/sh
# Runs in the DaemonSet kube-el7-install-masters: writes the files of a master, which are in a Secret per master, and restores them.
# Must run in dash and busybox. Uses kubectl, coreutils, grep and sed.
# It starts no processes while nothing changes: kubectl watches the Secret, GNU tail watches the files (inotify), and the script waits for their output.
# Environment: NODE, HOST_IP, ENDPOINT (of the apiservers), LABELS and TAINTS (keys), CRI_SOCKETS (RUNTIME=SOCKET …, as kubeadm sets it on a node). For tests: ROOT and the times below.
set -u
umask 077

kubernetes=${ROOT:-}/etc/kubernetes
manifests=$kubernetes/manifests
init=$manifests/etcd-init.yaml
cluster=$manifests/etcd-cluster.yaml
data=${ROOT:-}/var/lib/etcd
attempts=$data/kube-el7-install-attempt
own=$kubernetes/kube-el7-install
work=${WORK:-/run/kube-el7-install}
secret=kube-el7-install-master-$NODE
annotation=kube-el7-install/master
socket=kubeadm.alpha.kubernetes.io/cri-socket
# In seconds: the interval between checks while something is pending; the delay before a taint is checked again; the interval between checks if tail has no inotify; the duration of a watch of the Secret, after which everything is checked; how long a join may take; the delay before the version of the apiservers is saved; the pauses between retries.
# In checks, one per interval: how long the rest of the control plane waits for the apiserver.
interval=${INTERVAL:-1}
settling=${SETTLING:-5}
slow=${SLOW:-5}
watch_seconds=${WATCH_SECONDS:-300}
holding=${HOLDING:-60}
joining=${JOINING:-300}
learning=${LEARNING:-30}
all_pauses=${PAUSES:-1 2 4 8 16 30}
newline='
'
# Parts of the go-templates, for readability.
version='{{.metadata.resourceVersion}}'
turn_in_it='{{if .data}}{{with index .data "etcd-turn"}} {{.}}{{end}}{{end}}'

say() { echo "$(date -u +%H:%M:%S) $*"; }
# The latest action, for the log and for the annotation.
did() {
  action=$*
  look_again
  say "$*"
}
# Forces the next check to run: an action may be reverted at once, and the state then equals that of the previous check.
look_again() { before=; }
ask() { within 5 "$@"; }
within() {
  seconds=$1
  shift
  kubectl --kubeconfig="$work/kubeconfig" --cache-dir="$work/kubectl" --request-timeout="${seconds}s" "$@"
}

# kubectl does not use its in-cluster configuration when it gets a --request-timeout, so it needs a kubeconfig.
account=${ROOT:-}/var/run/secrets/kubernetes.io/serviceaccount
introduce() {
  cat >"$work/kubeconfig" <<END
apiVersion: v1
kind: Config
clusters: [{name: it, cluster: {server: "$ENDPOINT", certificate-authority: $account/ca.crt}}]
users: [{name: own, user: {tokenFile: $account/token}}]
contexts: [{name: own, context: {cluster: it, user: own}}]
current-context: own
END
}

# --- the Secret ------------------------------------------------------------------------------------------------------

# Prints a line for each change of the Secret. Starts a new watch when one ends.
watch_secret() {
  pauses=$all_pauses
  while :; do
    : >"$work/heard"
    # kubectl writes a line in several parts, and other processes write to the same pipe.
    {
      kubectl --kubeconfig="$work/kubeconfig" --cache-dir="$work/kubectl" --request-timeout="${watch_seconds}s" \
        get secret "$secret" --namespace kube-system --watch \
        -o go-template="secret $version$turn_in_it{{\"\\n\"}}" 2>"$work/watch-error" &
      echo $! >"$work/watching"
      wait $!
      : >"$work/watching"
    } 2>/dev/null |
      while read -r line; do
        echo "$line"
        echo yes >"$work/heard"
      done
    [ ! -s "$work/heard" ] || pauses=$all_pauses
    echo ended
    sleep "${pauses%% *}"
    pauses=${pauses#* }
  done
}

# If the VIP was on this host and has moved, the connection of the watch is dead, but stays open.
watch_anew() { kill "$(cat "$work/watching")" 2>/dev/null; }

# Prints the decoded value of a key.
value() { [ ! -e "$work/values/$1" ] || base64 -d <"$work/values/$1"; }

# Writes each value to its own file, still encoded. One sed for all: a program for each would take seconds on a busy host.
unpack() {
  rm -rf "$work/values" && mkdir "$work/values" &&
    sed "s|^\([^ ]*\) .*|s/^\1 //w $work/values/\1|" "$work/secret" >"$work/unpack" &&
    sed -n -f "$work/unpack" "$work/secret"
}

load() {
  ask get secret "$secret" --namespace kube-system \
    -o go-template='version {{.metadata.resourceVersion}}{{"\n"}}{{range $key, $value := .data}}{{$key}} {{$value}}{{"\n"}}{{end}}' >"$work/secret.new" 2>"$work/error" ||
    { complain 'the Secret cannot be read'; return 1; }
  grep -q '^files ' "$work/secret.new" || { complain 'the Secret has no files'; return 1; }
  mv -f "$work/secret.new" "$work/secret"
  unpack
  value files >"$work/listed"
  address=$(value address)
  turn=$(value etcd-turn)
  digest=$(sha256sum <"$work/listed")
  digest=${digest%% *}
  # The apiserver takes longest to start, so its manifest is the first of those that wait for etcd.
  {
    grep -v '/manifests/kube-' "$work/listed"
    grep '/manifests/kube-apiserver' "$work/listed"
    grep '/manifests/kube-' "$work/listed" | grep -v '/manifests/kube-apiserver'
  } >"$work/files"
  paths=
  while read -r _ _ _ path; do paths="$paths ${ROOT:-}$path"; done <"$work/files"
  if [ -e "$work/values/etcd-init.yaml" ]; then starts=yes; else starts=no; fi
  read -r loaded <"$work/values/version"
  stale=no
  before=
}

# newer A B: succeeds if version A is later than B.
newer() { [ "$1" != "$2" ] && [ "$(printf '%s\n%s\n' "$1" "$2" | sort -t . -k 1,1n -k 2,2n -k 3,3n | tail -n 1)" = "$1" ]; }

# Saves the latest version of the apiservers, for times when none answers.
see_version() {
  runs_known=yes
  runs=$(cat "$own/version" 2>/dev/null)
  api_version=$(ask get --raw /version 2>/dev/null | sed -n 's/.*"gitVersion": *"v\([0-9.]*\).*/\1/p')
  [ -n "$api_version" ] && newer "$api_version" "${runs:-0}" || return 0
  runs=$api_version
  mkdir -p "$own" && echo "$runs" >"$own/.version" && mv -f "$own/.version" "$own/version" || cannot "$own/version"
}

# older KEY FILE: succeeds if the manifest in the Secret is older than the running control plane, as after `kubeadm upgrade`.
older() {
  [ -n "$runs_known" ] || see_version
  stored=$(value "$1" | sed -n 's/^[- ]*image: .*:v\([0-9.]*\).*/\1/p')
  # The upgrade to that version was taken back.
  reverted=$(value taken-back)
  # A restored snapshot does not know that the upgrade was repeated.
  if [ -d "$data/kube-el7-install-restore" ] && grep -qs "image: .*:v$runs" "$2"; then reverted=; fi
  [ -n "$runs" ] && [ -n "$stored" ] && newer "$runs" "$stored" && newer "$runs" "${reverted:-0}"
}

# Logs an error of the API once, until a later request succeeds. The request is repeated after a pause.
complain() {
  stale=yes
  complaint="$1: $(tail -n 1 "$work/error" 2>/dev/null)"
  case $complained in *"$complaint$newline"*) return ;; esac
  say "$complaint"
  complained=$complained$complaint$newline
}

# --- files -----------------------------------------------------------------------------------------------------------

# put KEY MODE FILE [KIND]: writes the file atomically. It retries, because the directory may be in the middle of its removal.
put() {
  look_again
  place "$@" || { sleep 1 && place "$@"; } || { sleep 1 && place "$@"; }
}

# The kubelet ignores file names that start with a dot.
place() {
  folder=${3%/*}
  half=$folder/.kube-el7-install.${3##*/}
  [ -d "$folder" ] || mkdir -p "$folder" || return 1
  if [ -n "${4:-}" ]; then value "$1" | sed "s/^kind: Pod.*/kind: $4/"; else value "$1"; fi | save "$half" || return 1
  chmod "$2" "$half" && flush "$half" && mv -f "$half" "$3" && flush "$folder"
}

# busybox's sed and base64 do not fail on a full disk; its cat does.
save() { cat >"$1" && [ -s "$1" ]; }

# After a power cut, XFS may have a file's new name but not its content, and a member of etcd could then not start.
# Older versions of sync ignore the names, and flush everything.
flush() { sync "$@" 2>/dev/null || :; }

# age FILE: sets `age` to its age in seconds. Fails if the file has disappeared, because the arithmetic would end the shell.
age() {
  written=$(date -r "$1" +%s 2>/dev/null) && age=$(($(date +%s) - written))
}

# An interrupted `kubeadm join` leaves its token here, which is not needed once the kubelet has its own certificate.
# A running join removes it itself, within five minutes (TLSBootstrapTimeout of cmd/kubeadm/app/constants).
forget_token() {
  [ -s "$kubernetes/kubelet.conf" ] && [ -e "$kubernetes/bootstrap-kubelet.conf" ] || return 0
  age "$kubernetes/bootstrap-kubelet.conf" && [ "$age" -ge "$joining" ] || return 0
  rm -f "$kubernetes/bootstrap-kubelet.conf" && say 'removed bootstrap-kubelet.conf, which holds the token of an interrupted join'
}

# If files cannot be written, for example because the mounted /etc/kubernetes was deleted and created again, a new container helps.
cannot() {
  say "$1 cannot be written: exiting, to be restarted"
  exit 1
}

# Succeeds if a Job has hidden keepalived's manifest to move the VIP. An interrupted Job may never continue, so the manifest
# is moved back after five minutes, with the operator's changes. After a power cut, the clock may be behind.
lent() {
  hidden=$manifests/.keepalived.yaml
  [ -e "$1" ] || [ ! -s "$hidden" ] && return 1
  age "$hidden" && [ "$age" -gt -60 ] && [ "$age" -lt 300 ] && return 0
  if mv -f "$hidden" "$1" 2>/dev/null; then
    did 'restored keepalived.yaml, which a Job had hidden'
    return 0
  fi
  # The Job has just restored it.
  [ -e "$1" ]
}

# still_ours FILE: keeps a hidden file in the record. Otherwise it would count as the operator's if the Secret changes meanwhile.
still_ours() {
  case $record in *"  $1$newline"*) ;; *) return ;; esac
  was=${record%%"  $1$newline"*}
  next="$next${was##*"$newline"}  $1$newline"
}

# Succeeds while the control plane must wait: it uses only the local etcd, so it starts once that can vote.
gated() { case $starts/$turn in no/* | yes/cluster | yes/'vote '[A-Za-z0-9]*) return 1 ;; esac }

# stays PATH: succeeds while a file must not be replaced. A restored snapshot may have older keys and certificates: the restore stores this host's before it ends.
stays() {
  case ${1#/etc/kubernetes/} in
  manifests/kube-*) gated ;;
  pki/* | admin.conf | controller-manager.conf | scheduler.conf) [ -d "$data/kube-el7-install-restore" ] ;;
  *) return 1 ;;
  esac
}

# Succeeds while kube-controller-manager and kube-scheduler wait for the local apiserver: they would only take CPU time from it while it starts, and fail.
# They do not wait if they are restored.
held() {
  case $1 in */kube-apiserver.yaml) return 1 ;; esac
  case $newline$record in *"  ${ROOT:-}$1$newline"*) return 1 ;; esac
  [ "$served" = yes ] && return 1
  [ "$served" = asked ] || (await_apiserver >&3 &)
  served=asked
}

# Reports when the local apiserver answers, or after a minute: the others can serve the cluster without it.
# It listens (6443 is 192B) before it answers.
await_apiserver() {
  checks=0
  until [ "$checks" -ge "$holding" ] || {
    grep -q ':192B [0:]* 0A' "${ROOT:-}/proc/net/tcp" "${ROOT:-}/proc/net/tcp6" 2>/dev/null &&
      within 10 --server="https://$HOST_IP:6443" get --raw /healthz >/dev/null 2>&1
  }; do
    checks=$((checks + 1))
    sleep "$interval"
  done
  echo served
}

# now FILE: sets `now` to its checksum.
now() {
  now=${sums%%"  $1$newline"*}
  now=${now##*"$newline"}
}

keep_record() {
  [ "$record" = "$kept" ] && return
  mkdir -p "$own" && printf '%s' "$record" >"$own/.written" && flush "$own/.written" &&
    mv -f "$own/.written" "$own/written" || cannot "$own/written"
  kept=$record
}

# certified_by_hand PATH: whether it is the key of a certificate that someone else has changed, which is listed before it.
# With another key, the apiserver would not start again.
certified_by_hand() {
  case $changed in *"\"${1%.key}.crt\""*) return 0 ;; esac
  return 1
}

make_files() {
  due= missing= changed= next= intended= outdated= aside= held=
  while read -r sum mode key path; do
    file=${ROOT:-}$path
    case $newline$sums in
    *"$newline$sum  $file$newline"*)
      next="$next$sum  $file$newline"
      continue
      ;;
    esac
    if [ -s "$file" ]; then
      now "$file"
      # It has appeared since the checksums were taken, or cannot be read.
      if [ -z "$now" ] && [ -f "$file" ]; then
        still_ours "$file"
        if sha256sum "$file" >/dev/null 2>&1 || [ ! -f "$file" ]; then
          look_again
        else
          missing="$missing,\"$path\""
          say "$path cannot be read: remove it, and it is written again"
        fi
        continue
      fi
      case $newline$record in
      *"$newline$now  $file$newline"*)
        # Unchanged since this script wrote it.
        if stays "$path" || certified_by_hand "$path"; then
          next="$next$now  $file$newline"
          continue
        fi
        ;;
      *)
        changed="$changed,\"$path\""
        continue
        ;;
      esac
    fi
    case $path in
    */manifests/keepalived.yaml)
      if lent "$file"; then
        aside=yes
        still_ours "$file"
        continue
      fi
      ;;
    */manifests/kube-*)
      gated && continue
      # If the apiserver's manifest is outdated, so are the others.
      if [ -z "$outdated" ] && [ ! -s "$file" ] && held "$path"; then
        held=yes
        continue
      fi
      if older "$key" "$file"; then
        outdated="$path is stored as v$stored, but the control plane runs v$runs"
        missing="$missing,\"$path\""
        say "nothing is written: $outdated"
        continue
      fi
      ;;
    esac
    due="$due $path "
    intended="$intended$sum  $file$newline"
    next="$next$sum  $file$newline"
  done <"$work/files"
  [ -n "$held" ] || served=no
  if [ -n "$due" ]; then
    # Recorded before the write: if the script is killed in between, it still recognizes the file as its own.
    record=$record$intended
    keep_record
    write_due
  fi
  # A file that someone else changed is not recorded: it is left alone until it equals the one in the Secret, or is deleted.
  record=$next
  keep_record
}

write_due() {
  count=0 moved=yes folders=
  look_again
  while read -r _ _ _ path; do
    case $due in *" $path "*) ;; *) continue ;; esac
    count=$((count + 1)) last=$path
    case "$folders " in *" ${path%/*} "*) ;; *) folders="$folders ${path%/*}" ;; esac
  done <"$work/files"
  # The directory may be in the middle of its removal.
  for folder in $folders; do
    fill "$folder" || { sleep 1 && fill "$folder"; } || { sleep 1 && fill "$folder"; } || cannot "$folder"
  done
  if [ "$count" = 1 ]; then did "wrote $last"; else did "wrote $count files, the last $last"; fi
  sums=$(sum_up)$newline
  while read -r sum _ _ path; do
    case $due in *" $path "*) ;; *) continue ;; esac
    case $newline$sums in
    *"$newline$sum  ${ROOT:-}$path$newline"*) ;;
    *) missing="$missing,\"$path\"" ;;
    esac
  done <"$work/files"
}

# Sites restrict certificates to mode 600 for the CIS benchmark. A renewed one keeps that mode.
is_private() { [ -s "$1" ] && [ "$(stat -c %a "$1" 2>/dev/null)" = 600 ]; }

# fill DIRECTORY: writes the due files of a directory, each atomically. The umask gives them mode 600.
fill() {
  half=${ROOT:-}$1/.kube-el7-install
  [ ! -e "$half" ] || rm -rf "$half"
  mkdir -p "$half" || return 1
  while read -r _ mode key path; do
    [ "${path%/*}" = "$1" ] || continue
    case $due in *" $path "*) ;; *) continue ;; esac
    file=$half/${path##*/}
    value "$key" | save "$file" || return 1
    [ "$mode" = 600 ] || is_private "${ROOT:-}$path" || chmod "$mode" "$file" || return 1
  done <"$work/files"
  flush "$half"/* && mv -f "$half"/* "${ROOT:-}$1" && rm -rf "$half"
}

# shellcheck disable=SC2086 # The paths are words.
sum_up() { sha256sum $paths "$init" "$cluster" 2>/dev/null; }

# GNU tail reports files that are replaced, deleted, truncated or new (tail_forever_inotify and recheck in coreutils src/tail.c).
# It does not report files that are overwritten in place, or directories that are moved: the regular check finds those.
watch_files() {
  [ -z "$refusal" ] || return 0
  moved=no
  [ -n "$inotify" ] || return 0
  # Restart tail: it keeps watching the directory that existed when it started.
  [ -z "$tail" ] || { kill "$tail" && wait "$tail"; } 2>/dev/null
  # Without inotify (overlayfs, symbolic links), tail polls; by default it checks a name only every fifth time.
  # shellcheck disable=SC2086 # The paths are words.
  LC_ALL=C tail -F -n 0 -s 1 --max-unchanged-stats=0 "$work/kubeconfig" $paths "$init" "$cluster" "$data/member" "$manifests/.etcd-init.yaml" "$manifests/.keepalived.yaml" \
    "$kubernetes/kubelet.conf" "$kubernetes/bootstrap-kubelet.conf" >/dev/null 2>&4 4>&- 3>&- &
  tail=$!
  # For changes before tail had started.
  later tick "$interval"
}

hear_files() {
  gone=
  while read -r note <&4; do
    case $note in
    # Messages at the start of tail.
    *'cannot open '* | *'cannot watch parent '* | *'error reading '* | *'cannot follow '*) ;;
    *'directory containing '*)
      gone=yes
      echo changed
      ;;
    *'reverting to polling'*)
      [ -n "$gone" ] || echo polls
      gone=
      ;;
    *) echo changed ;;
    esac
  done
}

# --- etcd ------------------------------------------------------------------------------------------------------------

kind_of() {
  if [ ! -s "$1" ]; then
    kind=none
  elif grep -qE '^kind: +.?Pod([^E]|$)' "$1"; then
    kind=Pod
  else
    kind=waiting
  fi
}

# Succeeds while a process listens on etcd's peer port (2380 is 094C).
listening() { grep -q ':094C [0:]* 0A' "${ROOT:-}/proc/net/tcp" "${ROOT:-}/proc/net/tcp6" 2>/dev/null; }

# Writes a manifest in a form that the kubelet ignores, if it is missing or outdated.
let_wait() {
  kind_of "$2"
  case $kind in
  Pod) return ;;
  waiting) [ "$(cat "$2")" = "$(value "$1")" ] && return ;;
  esac
  put "$1" 600 "$2" PodERROR || cannot "$2"
  say "${2##*/} is written, but not started yet"
}

start() {
  # A voter has started before. So has a member that had data in this attempt.
  if [ ! -e "$data/member" ] && [ "$attempt" = "$(cat "$own/etcd-had-data" 2>/dev/null)" ] ||
    { [ "${turn%% *}" = vote ] && { [ ! -e "$data/member" ] || [ "$began" != "$attempt" ]; }; }; then
    etcd_state="refused: etcd's data is gone; run kube-el7-install readd-member"
    return
  fi
  if [ "$began" != "$attempt" ]; then
    if [ "$init_kind" = Pod ]; then
      # Delete the manifest first: the kubelet keeps a pod for up to twenty seconds if its manifest becomes invalid.
      rm -f "$init"
      say 'stopped etcd of an earlier attempt'
    fi
    if listening; then
      etcd_state='wait, etcd of an earlier attempt is still ending'
      again=yes
      return
    fi
    # mv would take the mount along, and the next boot would mount the old data over the new.
    if grep -q " $data/member[ /]" "${ROOT:-}/proc/mounts" 2>/dev/null; then
      etcd_state='refused: a disk is mounted in /var/lib/etcd/member; remove it from /etc/fstab, and reboot'
      return
    fi
    if [ -e "$data/member" ]; then
      earlier=$data/member.before-$attempt
      [ -e "$earlier" ] && earlier=$earlier.$(date +%s)
      mv "$data/member" "$earlier" || cannot "$earlier"
      did "moved etcd's earlier data to ${earlier##*/}"
    fi
    mkdir -p "$data" && chmod 700 "$data" && echo "$attempt" >"$attempts.new" && flush "$attempts.new" &&
      mv -f "$attempts.new" "$attempts" || cannot "$attempts"
  fi
  let_wait etcd-cluster.yaml "$cluster"
  kind_of "$init"
  if [ "$kind" != Pod ]; then
    put etcd-init.yaml 600 "$init" Pod || cannot "$init"
    did "started etcd, attempt $attempt"
  fi
  record_cluster
  etcd_state=$turn
}

# Records the ID of the cluster to which the member is added: after a restore, it is not the one that this host knows.
# The value names its attempt, because it may be left from an earlier one.
record_cluster() {
  # A restore on this host has replaced the data of that attempt, and the ID with it.
  [ ! -e "$data/member/kube-el7-install-restored" ] || return 0
  given=$(value etcd-cluster-id)
  [ "${given% *}" = "$attempt" ] && [ "${given#* }" != "$(cat "$own/etcd-cluster-id" 2>/dev/null)" ] || return 0
  mkdir -p "$own" && echo "${given#* }" >"$own/.etcd-cluster-id" && flush "$own/.etcd-cluster-id" &&
    mv -f "$own/.etcd-cluster-id" "$own/etcd-cluster-id" && flush "$own" || cannot "$own/etcd-cluster-id"
}

# Succeeds if etcd's log is there: `member` and `wal` may be the mount points of disks that are not.
has_log() {
  set -- "$data"/member/wal/*.wal
  [ -e "$1" ]
}

# Records that the member had data: if it came back without, it could lose writes that it had acknowledged.
remember_data() {
  [ "$starts" = yes ] && [ -n "$began" ] && [ -e "$data/member" ] || return 0
  [ "$began" = "$(cat "$own/etcd-had-data" 2>/dev/null)" ] && return 0
  mkdir -p "$own" && echo "$began" >"$own/etcd-had-data"
  # Force a new check: data that appears after a check and is deleted before the next one must not go unnoticed.
  before=
}

# Stops etcd on a host that is removed from the etcd cluster. The kubelet stops a pod when its manifest is deleted.
leave() {
  if [ "$init_kind" = Pod ] || [ "$kind" = Pod ] || [ -e "$manifests/.etcd-init.yaml" ]; then
    rm -f "$init" "$cluster" "$manifests/.etcd-init.yaml" "$manifests/.etcd-cluster.yaml"
    did 'stopped etcd, which is removed from the cluster'
  fi
  if listening; then
    etcd_state='wait, etcd is still ending'
    again=yes
    return
  fi
  etcd_state=out
}

make_etcd() {
  again=no
  began=$(cat "$attempts" 2>/dev/null)
  remember_data
  kind_of "$init"
  init_kind=$kind
  kind_of "$cluster"
  etcd_state=wait
  attempt=${turn#* }
  if [ "$turn" = out ]; then
    leave
    return
  fi
  # The cluster pod runs, or a replacement is in progress and has hidden the init pod's manifest: change nothing.
  if [ "$kind" = Pod ] || [ -e "$manifests/.etcd-init.yaml" ]; then
    etcd_state=cluster
    # Its pod does not start without data: a former voter must not come back empty.
    has_log || [ -e "$manifests/.etcd-init.yaml" ] ||
      etcd_state="refused: etcd's data is gone; run kube-el7-install readd-member"
    return
  fi
  case $turn in
  cluster)
    etcd_state=cluster
    [ "$init_kind$kind" = nonenone ] || return 0
    if ! has_log; then
      etcd_state="refused: etcd's data is gone; run kube-el7-install readd-member"
      return
    fi
    put etcd-cluster.yaml 600 "$cluster" Pod || cannot "$cluster"
    did 'restored etcd-cluster.yaml'
    ;;
  'start '* | 'vote '*)
    if [ "$starts" = no ]; then
      let_wait etcd-cluster.yaml "$cluster"
      return
    fi
    case $attempt in
    '' | *[!A-Za-z0-9._-]*) etcd_state='refused: the attempt has no name' ;;
    *) start ;;
    esac
    ;;
  *)
    let_wait etcd-cluster.yaml "$cluster"
    [ "$starts" = yes ] || return 0
    # Without an instruction, a running etcd continues: the Secret may have been lost and created again.
    if [ "$init_kind" = Pod ] && [ "$turn" = wait ]; then
      rm -f "$init"
      did 'stopped etcd, which waits again'
    fi
    let_wait etcd-init.yaml "$init"
    ;;
  esac
}

# --- the node --------------------------------------------------------------------------------------------------------

read_node() {
  ask get node "$NODE" -o go-template='{{range $key, $value := .metadata.labels}}label {{$key}}{{"\n"}}{{end}}{{range .spec.taints}}taint {{.key}}{{"\n"}}{{end}}{{if .metadata.annotations}}{{with index .metadata.annotations "'$annotation'"}}reported {{.}}{{"\n"}}{{end}}{{with index .metadata.annotations "'$socket'"}}socket {{.}}{{"\n"}}{{end}}{{end}}runtime {{.status.nodeInfo.containerRuntimeVersion}}{{"\n"}}' \
    >"$work/node" 2>"$work/error" || { complain 'the node cannot be read'; return 1; }
  # A node with one role label is not new: kubeadm removes the other one in the upgrade to 1.24.
  unlabelled= new_node=yes
  for one in $LABELS; do
    # Sites remove this one, for example for MetalLB.
    case $one in */exclude-from-*) continue ;; esac
    if grep -qx "label $one" "$work/node"; then new_node=; else unlabelled=yes; fi
  done
  # kubeadm sets this annotation last: it is missing after an interrupted join, and `kubeadm upgrade` needs it.
  unfinished=
  grep -q '^socket ' "$work/node" || unfinished=yes
  reported=$(sed -n 's/^reported //p' "$work/node")
  untainted=
  for one in $TAINTS; do grep -qx "taint $one" "$work/node" || untainted=yes; done
  # The node controller overwrites all taints with its own, partly from outdated data (PatchNodeTaints in pkg/controller/controller_utils.go, up to 1.25).
  changing=
  grep -qx -e 'taint node.kubernetes.io/not-ready' -e 'taint node.kubernetes.io/unreachable' "$work/node" && changing=yes
  unsettled=yes
  case $reported in *'"tainted":true'*) [ -n "$new_node" ] || unsettled= ;; esac
  known=yes
}

# Taints the node until the taint persists after the node controller has removed its own. If it is removed later, that is intended.
taint() {
  [ -z "$refusal" ] && [ -n "$unsettled" ] || return 0
  if [ -n "$untainted" ]; then
    for one in $TAINTS; do
      ask taint node "$NODE" "$one=:NoSchedule" --overwrite >/dev/null 2>"$work/error" ||
        { complain 'the node cannot be tainted'; return 1; }
    done
    [ -n "$new_node" ] || did 'tainted the node again'
    untainted= seen=
    # A check that is already due would be too early.
    case $timers in *' node '*) fresh=yes ;; esac
  elif [ -z "$changing" ] && [ -n "$seen" ]; then
    unsettled=
    return 0
  fi
  later node "$settling"
}

# The taint comes before the label, so every node with the label has been tainted.
report() {
  complete=true why=${refusal:-$outdated}
  [ -z "$missing$refusal$held" ] || complete=false
  body="{\"digest\":\"$digest\",\"complete\":$complete,\"missing\":[${missing#,}],\"changed\":[${changed#,}],\"etcd\":\"$etcd_state\"${why:+,\"refused\":\"$why\"}"
  [ "$known" = yes ] || read_node || return 0
  taint || return 0
  [ -n "$unsettled" ] || body="$body,\"tainted\":true"
  labels=
  if [ -z "$refusal" ] && [ -n "$unlabelled" ]; then
    for one in $LABELS; do
      case $one in */exclude-from-*) [ -n "$new_node" ] || continue ;; esac
      labels="$labels,\"$one\":\"\""
    done
  fi
  case $unlabelled$unfinished$reported in "$body,"*) return ;; esac
  [ -z "$unlabelled" ] || [ -z "$labels" ] || did 'labelled the node as a master'
  # One line, because it is compared with the node's annotation.
  text="$body,\"did\":\"$action\",\"at\":\"$(date -u +%Y-%m-%dT%H:%M:%SZ)\"}"
  escaped=$(printf '%s' "$text" | sed 's/"/\\"/g')
  annotations="\"$annotation\":\"$escaped\""
  if [ -n "$unfinished" ]; then
    for one in $CRI_SOCKETS; do
      ! grep -q "^runtime ${one%%=*}:" "$work/node" || annotations="$annotations,\"$socket\":\"${one#*=}\""
    done
  fi
  ask patch node "$NODE" --type merge \
    --patch "{\"metadata\":{\"labels\":{${labels#,}},\"annotations\":{$annotations}}}" \
    >/dev/null 2>"$work/error" || { complain 'the node cannot be patched'; return; }
  reported=$text
  unfinished=
  [ -n "$refusal" ] || unlabelled= new_node=
}

# --- all of it -------------------------------------------------------------------------------------------------------

# Succeeds if this host has that address.
owns() { sed -n "/|-- $1\$/{n;/LOCAL/p;}" "${ROOT:-}/proc/net/fib_trie" 2>/dev/null | grep -q .; }

# This container's mount follows a directory that is renamed or deleted on the host. A new container gets the one that has the name now.
follow_data() {
  source=
  { while read -r _ _ _ from point _; do [ "$point" != /var/lib/etcd ] || source=$from; done <"${ROOT:-}/proc/self/mountinfo"; } 2>/dev/null
  : "${first_source:=$source}"
  [ "$source" != "$first_source" ] || return 0
  say '/var/lib/etcd was moved or deleted on the host: exiting, to be restarted'
  exit 1
}

check() {
  follow_data
  [ -n "$loaded" ] || return 0
  refusal=
  if [ "$HOST_IP" != "$address" ]; then
    refusal="this node has the address $HOST_IP, but the master $NODE has $address"
    etcd_state="refused: another address" missing= changed=
    # No other host has replaced the master: only its kubelet reports another one of its addresses.
    ! owns "$address" || etcd_state="refused: the kubelet reports another address"
    [ "$refused" = "$refusal" ] || say "nothing is written: $refusal"
    refused=$refusal
    return
  fi
  forget_token
  sums=$(sum_up)$newline
  there=
  for one in "$data/member" "$manifests/.etcd-init.yaml"; do [ -e "$one" ] && there="$there $one"; done
  has_log && there="$there log"
  # An empty file has a checksum too, but none of the master's files is empty.
  state="$digest $turn $there $sums"
  [ "$again$aside" = no ] && [ "$state" = "$before" ] && return
  # Not each time while something is pending: a kubectl takes a tenth of a second of CPU, which a starting apiserver needs.
  if [ "$state" != "$before" ]; then
    unasked=yes
    [ -n "$held" ] || runs_known=
  fi
  # The state of this check: any later change causes another one.
  before=$state
  was_aside=$aside
  make_files
  [ -z "$was_aside" ] || [ -n "$aside" ] || watch_anew
  make_etcd
}

# later NAME SECONDS: schedules an event, unless one is due. It runs as a grandchild, which the shell does not track.
later() {
  case $timers in *" $1 "*) return ;; esac
  timers="$timers $1 "
  ({
    sleep "$2"
    echo "$1"
  } >&3 &) || exit 1
}

came() {
  case $timers in *" $1 "*) timers=${timers%%" $1 "*}${timers#*" $1 "} ;; esac
}

main() {
  loaded= stale=yes known=no again=no aside= held= served=no before= turn= reported= refused= complained= pauses=$all_pauses timers= moved=yes polling= tail=
  digest= address= missing= changed= etcd_state= refusal= outdated= runs= runs_known= unasked= unlabelled= new_node= unfinished= untainted= changing= unsettled= seen= fresh= action=started
  kept=$(cat "$own/written" 2>/dev/null)
  [ -z "$kept" ] || kept=$kept$newline
  record=$kept
  follow_data
  # Loads the Secret while the watch starts.
  later retry 0
  settle
  while read -r what version rest <&3; do
    came "$what"
    case $what in
    changed)
      # The file may not be complete yet, and changes often come together.
      moved=yes
      later tick "$interval"
      continue
      ;;
    polls)
      [ -n "$polling" ] || say 'tail cannot use inotify here, so it polls the files every second'
      polling=yes
      continue
      ;;
    secret)
      # What is heard may be older than what was loaded: an instruction of before would stop an etcd that has just started.
      if [ "$version" -gt "${loaded:-0}" ]; then
        heard=$(printf '%s' "$rest" | base64 -d)
        # An instruction for etcd needs only local files, and the installer waits for the result.
        # A start needs the current list of members, and a new watch does not repeat the change that brought it.
        if [ "${heard%% *}" != start ]; then
          turn=$heard
          check
          [ -z "$loaded" ] || report
        fi
      fi
      if [ "$version" != "$loaded" ] || [ "$stale" = yes ]; then load && check; fi
      ;;
    ended)
      # Check all files, and watch them again.
      moved=yes
      if grep -v 'Client.Timeout\|deadline exceeded\|unexpected EOF' "$work/watch-error" >"$work/error"; then
        complain 'the Secret cannot be watched'
      else
        # Read the node again from time to time, in case it was deleted and created again.
        known=no unasked=yes
      fi
      ;;
    retry) [ "$stale" = no ] || { load && check; } ;;
    served)
      served=yes
      look_again
      check
      ;;
    version) see_version ;;
    node) if [ -n "$fresh" ]; then fresh=; else known=no seen=yes; fi ;;
    *) check ;;
    esac
    if [ -n "$loaded" ]; then
      # If the apiserver does not answer, retry only when a retry is due, not at each check.
      case $stale$what in yestick | yeslook) ;; *) report ;; esac
      [ "$moved" = no ] || watch_files
      [ "$unasked$stale" != yesno ] || later version "$learning"
      unasked=
    fi
    settle
  done
}

# Schedules another check while something is pending.
settle() {
  # From one check to the next, so that a busy host does not queue them up.
  [ -n "$inotify" ] || later look "$slow"
  [ "$again$aside" = no ] || later tick "$interval"
  if [ "$stale" = no ]; then
    pauses=$all_pauses complained=
    return
  fi
  case $timers in *' retry '*) return ;; esac
  later retry "${pauses%% *}"
  pauses=${pauses#* }
}

# vital FUNCTION: ends the container if that process ends, as after a lack of memory. Otherwise the pod would run, but notice no change.
vital() {
  ("$1")
  say "$1 has ended: exiting, to be restarted" >&2
  kill $$
}

mkdir -p "$work"
introduce
# Old versions of kubectl keep their cache in HOME.
export HOME="$work"
# A host that loses power does not close its connections. kubectl 1.20 and later detects that, by default after 45 s (k8s.io/apimachinery, pkg/util/net/http.go).
export HTTP2_READ_IDLE_TIMEOUT_SECONDS=5 HTTP2_PING_TIMEOUT_SECONDS=10
trap 'exit 0' TERM INT
say "manages the master files of $NODE ($HOST_IP)"
rm -f "$work/events" "$work/notes"
mkfifo "$work/events" "$work/notes"
exec 3<>"$work/events" 4<>"$work/notes"
vital watch_secret >&3 &
inotify=
# Up to Kubernetes 1.24, this runs in kube-proxy's image, with dash and GNU coreutils (kubernetes/release, images/build/debian-iptables); later in flannel's, with busybox.
if tail --version 2>/dev/null | grep -q coreutils; then
  inotify=yes
  say 'files: watched by tail (inotify)'
  vital hear_files >&3 &
else
  say "files: this image's tail has no inotify, so they are checked every $slow s"
fi
main &
wait $!
exit 1
