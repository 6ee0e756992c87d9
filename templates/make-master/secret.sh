# Watches and reads this master's Secret.

secret=kube-el7-install-master-$NODE

# Prints "secret RESOURCE-VERSION TURN" for each change of the Secret, with the turn in base64. When a watch ends, prints "watch-ended" and starts a new one.
watch_secret() {
  turn_template='{{if .data}}{{with index .data "etcd-turn"}} {{.}}{{end}}{{end}}'
  pauses=$backoff
  while :; do
    : >"$work/heard"
    # As a list: for a name, kubectl drops a change between its read and its watch (kubectl, pkg/cmd/get/get.go, watch).
    # Copied line by line: kubectl writes a line in several parts, and other processes write to the same pipe.
    {
      kubectl --kubeconfig="$work/kubeconfig" --cache-dir="$work/kubectl" --request-timeout="${watch_seconds}s" \
        get secret --field-selector "metadata.name=$secret" --namespace kube-system --watch \
        -o go-template="secret {{.metadata.resourceVersion}}$turn_template{{\"\\n\"}}" 2>"$work/watch-error" &
      echo $! >"$work/watching"
      wait $!
      : >"$work/watching"
    } 2>/dev/null |
      while read -r line; do
        echo "$line"
        echo yes >"$work/heard"
      done
    [ ! -s "$work/heard" ] || pauses=$backoff
    echo watch-ended
    sleep "${pauses%% *}"
    pauses=${pauses#* }
  done
}

# If the VIP was on this host and has moved, the connection of the watch is dead, but stays open.
restart_secret_watch() { kill "$(cat "$work/watching")" 2>/dev/null; }

# secret_value KEY: prints the decoded value, if there is one.
secret_value() {
  if [ -e "$work/values/$1.sealed" ]; then
    base64 -d <"$work/values/$1.sealed" | unseal
  elif [ -e "$work/values/$1" ]; then
    base64 -d <"$work/values/$1"
  fi
}

# Writes each value to its own file, still encoded. One sed for all: a program for each would take seconds on a busy host.
unpack_secret() {
  rm -rf "$work/values" && mkdir "$work/values" &&
    sed "s|^\([^ ]*\) .*|s/^\1 //w $work/values/\1|" "$work/secret" >"$work/unpack" &&
    sed -n -f "$work/unpack" "$work/secret"
}

# Reads the Secret. $work/files then has "CHECKSUM MODE KEY PATH" for each file of the master, in the order in which they are written.
load_secret() {
  # shellcheck disable=SC2016 # The variables belong to the go-template.
  api get secret "$secret" --namespace kube-system \
    -o go-template='version {{.metadata.resourceVersion}}{{"\n"}}{{range $key, $value := .data}}{{$key}} {{$value}}{{"\n"}}{{end}}' >"$work/secret.new" 2>"$work/error" ||
    { api_failed 'the Secret cannot be read'; return 1; }
  grep -q '^files ' "$work/secret.new" || { api_failed 'the Secret has no files'; return 1; }
  mv -f "$work/secret.new" "$work/secret"
  unpack_secret
  secret_value files >"$work/listed"
  address=$(secret_value address)
  turn=$(secret_value etcd-turn)
  sealing_id=$(secret_value sealing-id)
  digest=$(sha256sum <"$work/listed")
  digest=${digest%% *}
  # The apiserver takes longest to start, so its manifest is the first of those that wait for etcd.
  {
    grep -v '/manifests/kube-' "$work/listed"
    grep '/manifests/kube-apiserver' "$work/listed"
    grep '/manifests/kube-' "$work/listed" | grep -v '/manifests/kube-apiserver'
  } >"$work/files"
  paths=''
  while read -r _ _ _ path; do
    locate "$path"
    paths="$paths $located"
  done <"$work/files"
  if [ -e "$work/values/etcd-init.yaml" ]; then secret_has_init=yes; else secret_has_init=no; fi
  read -r loaded_version <"$work/values/version"
  needs_retry=no
  force_check
}
