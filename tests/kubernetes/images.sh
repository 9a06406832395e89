#!/usr/bin/env bash
# Builds the images that run.py needs with Podman, and prints their names.
# Usage: images.sh BIN_DIR RELEASE_TREE RELEASE_BIN_DIR    the last two hold the sources and programs of 26a62a8
# KVORUM_BUILD_FLAGS passes flags to `podman build`.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
if (($# != 3)); then
    sed -n '2,4s/^# //p' "$0" >&2
    exit 2
fi
read -ra flags <<<"${KVORUM_BUILD_FLAGS-}"
{
    "$root/deploy/image.sh" "$1" localhost/kvorum:test --tag localhost/kvorum:next
    "$2/deploy/image.sh" "$3" localhost/kvorum:released
    podman build "${flags[@]}" --tag localhost/visits:test --file "$root/deploy/example-service/Dockerfile" "$root"
} >&2
printf '%s\n' localhost/kvorum:{test,next,released} localhost/visits:test
