#!/usr/bin/env bash
# Builds the image from existing binaries, using deploy/Dockerfile without its compile stage.
#   deploy/image.sh BIN_DIR TAG [OPTION OF build …]     with podman or docker; for example
#   deploy/image.sh build/release/bin kvorum-kafka --target kafka
# Set KVORUM_BUILD_FLAGS to options that your engine always needs, for example --network=host.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

if (($# < 2)) || [[ $1 == -* ]]; then
    sed -n '2,5s/^# \{0,1\}//p' "$0" >&2
    exit 2
fi
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
"$here/bundle.py" "$1" "$context/bundle"
grep -q '^libgrpc ' "$context/bundle/licenses/README" ||
    echo "image: warning: these programs use Debian's gRPC, which has known vulnerabilities. See SECURITY.md." >&2
install -D -t "$context/deploy" "$here"/{container-entrypoint,kafka-entrypoint,kafka-image-layout,backup}.sh
install -m 644 -t "$context" "$here/../LICENSE"
sed -e '/^FROM .* AS build$/,/^$/d' -e 's/--from=build //' "$here/Dockerfile" >"$context/Dockerfile"

engine=podman
command -v podman >/dev/null || engine=docker
read -ra flags <<<"${KVORUM_BUILD_FLAGS-}"
export BUILDAH_FORMAT=docker # podman's own format drops the HEALTHCHECK
"$engine" build "${flags[@]}" --tag "$2" "${@:3}" "$context"
