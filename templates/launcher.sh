#!/bin/sh
# Written by kube-el7-install: starts the copy of it that this host keeps.
program=/var/lib/kube-el7-install/program
if [ ! -x "$program/runtime/bin/node" ]; then
  echo "kube-el7-install: there is no program in $program, or only root can read it. Try: sudo $0" >&2
  exit 1
fi
# The archive's own launcher has the flags for its Node.js.
[ ! -x "$program/kube-el7-install" ] || exec "$program/kube-el7-install" "$@"
for main in "$program/dist/start.cjs" "$program/dist/kube-el7-install.cjs"; do
  [ ! -f "$main" ] || break
done
exec env -u NODE_OPTIONS -u NODE_PATH "$program/runtime/bin/node" "$main" "$@"
