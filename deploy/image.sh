#!/usr/bin/env bash
# Builds the image from existing binaries, using deploy/Dockerfile without its compile stage.
#   deploy/image.sh BIN_DIR TAG [OPTION OF build …]     with podman or docker; for example
#   deploy/image.sh build/release/bin kvorum-demo --target demo
# Set KVORUM_BUILD_FLAGS to options that your engine always needs, for example --network=host.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

if (($# < 2)) || [[ $1 == -* ]]; then
    sed -n '2,5s/^# \{0,1\}//p' "$0" >&2
    exit 2
fi
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
install -D -s -t "$context/programs" "$1"/{kvorumd,kvorumctl,demo_broker}
install -D -t "$context/deploy" "$here"/{install-deps,container-entrypoint,backup}.sh
sed -e '/^FROM .* AS build$/,/^$/d' -e 's/--from=build //' "$here/Dockerfile" >"$context/Dockerfile"

engine=podman
command -v podman >/dev/null || engine=docker
read -ra flags <<<"${KVORUM_BUILD_FLAGS-}"
export BUILDAH_FORMAT=docker # podman's own format drops the HEALTHCHECK
"$engine" build "${flags[@]}" --tag "$2" "${@:3}" "$context"
