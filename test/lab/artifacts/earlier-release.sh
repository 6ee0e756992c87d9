#!/bin/bash
# earlier-release.sh REPOSITORY COMMIT OUT: builds the archive of a commit, with that commit's own dependencies and scripts.
set -euo pipefail
repository=$1 commit=$2 out=$3

if ! SOURCE_DATE_EPOCH=$(git -C "$repository" log -1 --format=%ct "$commit" --); then
  echo "The history lacks $commit. In a shallow clone, run: git fetch --unshallow" >&2
  exit 1
fi
export SOURCE_DATE_EPOCH
mkdir "$out/tree"
git -C "$repository" archive "$commit" | tar -x -C "$out/tree"
cd "$out/tree"
npm ci --ignore-scripts --no-audit --no-fund
npm run bundle
mv dist-bundle/*.tar.gz "$out/installer.tar.gz"
cd "$out"
rm -rf tree
