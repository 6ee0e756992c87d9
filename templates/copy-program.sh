#!/bin/sh
# copy-program.sh NODE PACKAGE COPY: copies this program and its Node.js to COPY.new.
# The copy is root's own: the files may belong to the user who unpacked them.
set -eu
umask 077
new=$3.new
rm -rf "$new"
mkdir -p "$new/runtime/bin"
cp -r "$2/dist" "$2/templates" "$new"
# `made` stays, because undo would otherwise remove it.
for one in "$2/kube-el7-install" "$2/variables.external" "$3/made"; do
  [ ! -f "$one" ] || cp "$one" "$new"
done

# A distribution's Node.js needs libraries that other masters lack, and that an update replaces. Every host has glibc's and gcc's.
libraries=$(ldd "$1" 2>/dev/null | sed -n 's/^[[:space:]]*[^ ]* => \(\/.*\) (0x[0-9a-f]*)$/\1/p' |
  grep -Ev '^(/usr)?/lib(64|/[^/]*-linux-gnu)/(lib(c|m|dl|rt|pthread|util|resolv|gcc_s|stdc\+\+)\.so|ld-)[^/]*$') || true
if [ -z "$libraries" ]; then
  exec cp "$1" "$new/runtime/bin/node"
fi
mkdir "$new/runtime/lib"
echo "$libraries" | while read -r library; do cp -L "$library" "$new/runtime/lib"; done
cp "$1" "$new/runtime/lib/node"
cat >"$new/runtime/bin/node" <<'END'
#!/bin/sh
lib=${0%/*}/../lib
LD_LIBRARY_PATH=$lib exec "$lib/node" "$@"
END
chmod 700 "$new/runtime/bin/node"
