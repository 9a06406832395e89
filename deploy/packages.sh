#!/usr/bin/env bash
# Builds the Debian packages kvorum (daemon), kvorum-client (kvorumctl) and kvorum-dev (library).
#   deploy/packages.sh [DIR]     into DIR; default: build/packages
# DEBFULLNAME and DEBEMAIL name the maintainer, as for Debian's own tools.
set -euo pipefail
out=$(realpath -m "${1:-$(dirname "$0")/../build/packages}")
cd "$(dirname "$0")/.."

if [[ -e ${CONDA_PREFIX:-/nonexistent}/include/grpcpp/grpcpp.h ]]; then
    echo "packages: Debian packages must link Debian's libraries. Leave the conda environment, or use deploy/archive.sh." >&2
    exit 1
fi
packager=()
[[ -z ${DEBEMAIL-} ]] || packager=("-DKVORUM_PACKAGER=${DEBFULLNAME:-Kvorum} <$DEBEMAIL>")
deploy/install-deps.sh
cmake --preset release "${packager[@]}" >/dev/null
cmake --build --preset release --target kvorumd kvorumctl demo_broker kvorum_client
mkdir -p "$out"
rm -f "$out"/kvorum*.deb
log=$(cpack --config build/release/CPackConfig.cmake -B "$out" 2>&1) || {
    echo "$log" >&2
    exit 1
}
rm -rf "$out/_CPack_Packages"
ls "$out"/kvorum*.deb
