# Part of snapshot.sh: the files of this master that a blank host needs beside etcd's data. source/snapshots/backup.ts reads the archive.

# Prints paths, one on each line. A directory stands for its small files.
backup_places() {
  state=var/lib/kube-el7-install units=etc/systemd/system
  printf '%s\n' etc/kubernetes etc/kube-el7-install root/.kube/config root/.helm/*.pem etc/cni/net.d
  for one in bootstrap-token join-token join-worker kubeadm-init.yaml kubeadm-patches keepalived-password etcd-cluster-id \
    manifests masters sealing bin/snapshot snapshot-schedule-off; do echo "$state/$one"; done
  printf '%s\n' var/lib/kubelet/config.yaml var/lib/kubelet/instance-config.yaml var/lib/kubelet/kubeadm-flags.env var/lib/kubelet/config.json \
    etc/sysconfig/kubelet var/lib/kubelet/pki/kubelet.crt var/lib/kubelet/pki/kubelet.key var/lib/kubelet/pki/*-current.pem $units/kubelet.service.d
  # Not docker-storage, which names the lost disks, nor root's docker login, which may be allowed to push.
  printf '%s\n' etc/docker/daemon.json etc/docker/certs.d etc/sysconfig/docker etc/containerd etc/crictl.yaml \
    $units/docker.service.d $units/containerd.service.d
  for one in renewal snapshot doctor; do printf '%s\n' "$units/kube-el7-install-$one".*; done
  printf '%s\n' "$units"/timers.target.wants/kube-el7-install-*
  grep -l -s -i -e kube -e docker etc/yum.repos.d/*.repo
  grep -s -E '^DOCKER_REGISTRY_(CA|PASSWORD_FILE)=' etc/kube-el7-install/host-variables | sed "s/^[^=]*='\{0,1\}\///; s/'\$//"
  kubelet=$(kubelet_files)
  paths_in etc/kubernetes/*.conf $kubelet etc/containerd/config.toml | grep -v '^usr/' | while read -r one; do
    [ ! -f "$one" ] || echo "$one"
  done
  for pods in etc/kubernetes/manifests $(for one in $kubelet; do static_pods_in "$one"; done | sort -u); do
    echo "$pods"
    for one in "$pods"/* "$pods"/.[!.]*; do [ ! -f "$one" ] || used_by "$one"; done
  done
}

# The files with the kubelet's flags, and the configurations that they name.
kubelet_files() {
  set -- var/lib/kubelet/kubeadm-flags.env etc/sysconfig/kubelet etc/systemd/system/kubelet.service.d/*.conf
  printf '%s\n' var/lib/kubelet/config.yaml "$@"
  paths_in "$@" | grep -E '\.(ya?ml|json)$'
}

# static_pods_in FILE: the directories of static pods that it names. The kubelet resolves a relative one against its configuration's directory.
static_pods_in() {
  grep -h -s -o -E '^[^#]*(staticPodPath"?:|--pod-manifest-path)[^,]*' "$1" |
    sed -E 's/.*(staticPodPath"?:|--pod-manifest-path)[= ]*([^ ]*).*/\2/' | tr -d "\"'}\r" | sed "s|^[^/]|/${1%/*}/&|" |
    xargs -r realpath --canonicalize-missing --no-symlinks | sed -n 's|^/\(.\)|\1|p'
}

# paths_in FILE...: their words that are absolute paths, without the first slash. Logs are left out.
paths_in() { grep -h -s -v -e '-log-path' -e '-log-file' "$@" | tr -s "=,:[]{}\"' \t\r" '\n' | sed -n 's|^/\(.*[^/]\)/*$|\1|p' | sort -u; }

# used_by MANIFEST: what a static pod mounts, and the files that it names there. Of the system's directories and of data, only the latter.
used_by() {
  sources=$(grep -E '(^|[ {,"])path"?:' "$1" | paths_in) targets=$(grep mountPath "$1" | paths_in) words=$(paths_in "$1")
  for source in $sources; do
    case $source/ in proc/* | sys/* | dev/* | run/* | var/run/* | var/lib/etcd/* | lib/* | lib64/* | usr/lib/* | usr/lib64/* | usr/bin/* | usr/sbin/*) continue ;; esac
    case $source in etc/hosts | etc/resolv.conf | etc/localtime | etc/machine-id | etc/passwd | etc/group) continue ;; esac
    [ -e "$source" ] || continue
    case $source in
    etc | etc/pki | etc/ssl | etc/ssl/certs | etc/pki/ca-trust* | etc/pki/tls | etc/pki/tls/certs | *ca-certificates | root | home | opt | usr | var | var/lib) ;;
    var/log | var/log/*) echo "$source/." ;;
    *) if [ -e "$source/member/wal" ] || [ "$(find -L "$source" -type f | head -n 201 | wc -l)" -gt 200 ]; then echo "$source/."; else echo "$source"; fi ;;
    esac
    for target in $targets; do
      for word in $words; do
        case $word in "$target"/*) [ ! -f "$source${word#"$target"}" ] || echo "$source${word#"$target"}" ;; esac
      done
    done
  done
}

# pack_files OUT.tar: OUT.db and OUT.json must be there. The list of contents ties the archive to them, and has a checksum of each file.
pack_files() (
  case $1 in /*) out=$1 ;; *) out=$PWD/$1 ;; esac
  stage=$out.files contents=var/lib/kube-el7-install/backup-contents
  trap 'rm -rf "$stage" "$stage.list"' EXIT
  umask 077
  ending=$(tail --bytes=32 "${out%.tar}.db" | od -An -v -tx1 | tr -d ' \n')
  revision=$(sed -n 's/.*"revision":\([0-9]*\).*/\1/p' "${out%.tar}.json")
  [ -n "$ending" ] && [ -n "$revision" ] && rm -rf "$stage" && mkdir "$stage" && cd "${ROOT:-}/" || exit 1
  backup_places | while read -r one; do
    case $one in
    */.) echo "${one%/.}" ;;
    # kubeadm keeps copies of etcd's data in tmp. The data itself may be below a mounted directory.
    *) [ ! -e "$one" ] || find -L "$one" \( -path etc/kubernetes/tmp -o -type d -name 'member*' -exec test -d '{}/wal' ';' \) -prune -o \( -type d -o -type f -size -1025k ! -name '*.log' \) -print ;;
    esac
  done | grep -v -e '\\' -e '\(^\|/\)\.\.\(/\|$\)' | sort -u >"$stage.list"
  # The checksums are those of copies: the kubelet or the DaemonSet may replace a file meanwhile. tar's 1 says that one has.
  {
    tar --create --dereference --hard-dereference --no-recursion --ignore-failed-read --file "$out" --files-from "$stage.list" || [ $? = 1 ]
  } && tar --extract --same-permissions --file "$out" --directory "$stage" && cd "$stage" && mkdir -p "${contents%/*}" || exit 1
  {
    printf 'FORMAT=1\nHOSTNAME=%s\nSNAPSHOT=%s\nREVISION=%s\n' "$(hostname)" "$ending" "$revision"
    # docker's saved settings fit only that package. rpm may wait for a lock forever.
    timeout 30 rpm -q --qf 'PACKAGE=%{NAME}-%{VERSION}\n' docker-ce docker-ce-cli 2>/dev/null | grep '^PACKAGE='
    find . -type f ! -path "./$contents" -printf '%P\0' | sort -z | xargs -0 -r sha256sum --
  } >"$contents" || exit 1
  sum=$(sha256sum <"$contents") && echo "SUM=${sum%% *}" >>"$contents" || exit 1
  { echo "$contents" && while read -r one; do [ ! -e "$one" ] || echo "$one"; done <"$stage.list"; } |
    tar --create --format=gnu --no-recursion --file "$out" --files-from - && chmod 600 "$out"
)
