#!/bin/bash
# Puts one folder of some packages of conda-forge, such as bin, into a directory.
# Usage: conda.sh OUT FOLDER PACKAGE==VERSION...
set -euo pipefail
out=$1 folder=$2
shift 2
if ! command -v micromamba >/dev/null; then
  echo 'Other releases are downloaded with micromamba, which is not in PATH. Install it, and run this again.' >&2
  exit 1
fi
work=$(mktemp -d "$out/downloading.XXXXXX")
micromamba create --quiet --yes --no-deps --override-channels --channel conda-forge \
  --root-prefix "$work/root" --prefix "$work/prefix" "$@"
mv "$work/prefix/$folder"/* "$out"
rm -rf "$work"
