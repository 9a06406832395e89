#!/usr/bin/env bash
# Builds the image and checks that it is small, healthy and reachable from outside.
# Usage: image_test.sh BIN_DIR
set -euo pipefail
bin=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."
max_mb=150
debian=docker.io/library/debian:trixie-slim
debian_mb=75
fail() {
    echo "$*" >&2
    exit 1
}

engine=podman
command -v podman >/dev/null || engine=docker
if ! "$engine" info >/dev/null 2>&1; then
    echo "skipped: neither podman nor docker works here"
    exit 77
fi
deploy/image.sh "$bin" kvorum

# Subtract the base image, because it is larger if it was built with debootstrap.
"$engine" image inspect "$debian" >/dev/null 2>&1 || "$engine" pull -q "$debian"
mb() { echo $(($("$engine" image inspect --format '{{.Size}}' "$1") / 1000000)); }
echo "the image has $(mb kvorum) MB, $(mb "$debian") of them Debian's"
(($(mb kvorum) - $(mb "$debian") + debian_mb < max_mb)) || fail "with Debian's usual $debian_mb that is not less than $max_mb"

[[ $("$engine" image inspect kvorum) == *'"Healthcheck"'* ]] || fail "the image has no health check"

container=$("$engine" run --rm --detach -p 127.0.0.1::7400 kvorum dev)
trap '"$engine" stop "$container" >/dev/null' EXIT
port=$("$engine" port "$container" 7400/tcp)
export KVORUM_ENDPOINTS=127.0.0.1:${port##*:}
"$bin/kvorumctl" --timeout 30s entry put greeting hello
[[ $("$bin/kvorumctl" entry get greeting --raw) == hello ]] || fail "the entry is not there"
"$engine" exec "$container" kvorumd check live
"$engine" exec "$container" kvorumd check ready
