#!/bin/sh
# kubeadm and the kubelet do not sync their files. A power cut may leave one empty, and then the kubelet never starts again.
# Written by kube-el7-install. It runs as `repair` before each start of the kubelet, and as `sync` for each new certificate.
# Environment: ROOT, for tests.
set -u
kubernetes=${ROOT:-}/etc/kubernetes
kubelet=${ROOT:-}/var/lib/kubelet

say() { echo "kubelet-files.sh: $*" >&2; }
is_empty() { [ -f "$1" ] && [ ! -s "$1" ]; }

repair_certificates() {
  # The kubelet creates this pair only if both files are missing (client-go, CanReadCertAndKey).
  if is_empty kubelet.crt || is_empty kubelet.key; then
    say 'kubelet.crt or kubelet.key is empty: the kubelet creates a new pair'
    for file in kubelet.crt kubelet.key; do
      if [ -s $file ]; then mv -f $file $file.unpaired; else rm -f $file; fi
    done
  fi
  # It replaces these well before they expire. Without one, it uses its kubeconfig or its token (client-go, certificate_store.go).
  for name in kubelet-client kubelet-server; do
    is_empty $name-current.pem || continue
    previous=
    for file in "$name"-2*.pem; do [ ! -s "$file" ] || previous=$PWD/$file; done
    say "$name-current.pem is empty: the kubelet ${previous:+uses $previous, and }requests a new certificate"
    if [ -n "$previous" ]; then ln -sf "$previous" $name-current.pem; else rm -f $name-current.pem; fi
  done
}

# docker does not sync the layers that it pulls. No container starts from one whose `link` is empty, and the kubelet does not pull it again.
layers=${ROOT:-}/var/lib/docker/overlay2
damaged_layers() { for link in "$layers"/*/link; do ! is_empty "$link" || basename "${link%/link}"; done; }

remove_damaged_images() {
  until all=$(docker images --quiet 2>/dev/null); do sleep 1; done
  damaged=$(damaged_layers) images=
  [ -n "$damaged" ] || return
  for image in $(echo "$all" | sort -u); do
    docker image inspect --format '{{.GraphDriver.Data}}' "$image" 2>&1 |
      grep -qF -e "$damaged" -e 'overlay2/l: invalid argument' -e 'overlay2: invalid argument' && images="$images $image"
  done
  [ -n "$images" ] || return
  # Otherwise, docker 1.13 deletes the links of all layers (overlay2/overlay.go, Remove).
  for layer in $damaged; do
    name=$(find "$layers/l" -lname "../$layer/diff" -printf %f -quit)
    printf %s "${name:-lost}" >"$layers/$layer/link" || return
  done
  say "removing images with empty layers, so that they are pulled again:$images"
  # shellcheck disable=SC2086 # The IDs are words.
  docker rmi --force $images
}

if [ "$1" = images ]; then
  remove_damaged_images
  exit 0
fi

if [ "$1" = repair ]; then
  # systemd allows a start 90 s.
  [ -e "$kubernetes/kubelet.conf" ] && [ -n "$(damaged_layers)" ] && systemctl --quiet is-enabled docker && timeout 60 sh "$0" images
  cd "$kubelet/pki" 2>/dev/null && repair_certificates
  # The CNI plugins cannot remove a pod whose record is empty, so that it never starts again. They accept a missing record.
  find -H "${ROOT:-}/var/lib/cni" -type f -empty ! -name lock -delete 2>/dev/null
fi

# The kernel has written older files itself. EL7's sync would also wait for a file server that is down.
find -H "$kubernetes" "$kubernetes/pki/ca.crt" "$kubelet" "$kubelet/pki" -maxdepth 1 -type f -mmin -2 \
  -exec sh -c 'for one; do dd if=/dev/null conv=fsync status=none 1<"$one"; done' sh {} + 2>/dev/null
exit 0
