#!/usr/bin/env bash
# Builds an earlier release once for all checkouts, in ~/.cache/kvorum/releases, and links build/releases/COMMIT to it.
# Its programs are in build/release/bin there. They are not optimized, because that compiles much faster.
# Usage: build_release.sh COMMIT
set -euo pipefail
cd "$(dirname "$0")/../.."
if (($# != 1)); then
    sed -n '2,4s/^# //p' tests/tools/build_release.sh >&2
    exit 2
fi
if ! commit=$(git rev-parse --quiet --verify "$1^{commit}"); then
    echo "build_release.sh: this clone lacks the commit $1. If it is shallow, run: git fetch --unshallow" >&2
    exit 1
fi
tree=${XDG_CACHE_HOME:-$HOME/.cache}/kvorum/releases/$commit
mkdir -p "${tree%/*}" build/releases
ln -sfn "$tree" "build/releases/$1"

exec 9>"$tree.lock"
flock 9
if [[ ! -e $tree/unpacked ]]; then
    mkdir -p "$tree"
    git archive "$commit" | tar -x -C "$tree"
    touch "$tree/unpacked"
fi
cd "$tree"
deploy/install-deps.sh # it can need a library that was dropped since
deploy/install-deps.sh --java # releases up to 0.7.0 build with Debian's Java libraries
[[ ! -e complete ]] || exit 0

KVORUM_WERROR=OFF KVORUM_OPTIMIZE_CORE=OFF cmake --preset quick -B build/release >/dev/null
cmake --build build/release --target kvorumd kvorumctl demo_broker node_driver
client/java/build.sh
touch complete
