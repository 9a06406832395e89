#!/usr/bin/env bash
# Installs the client library from a build directory and builds external programs against it. The
# headers, exported targets and .proto files must work without this source tree, and programs
# written against an earlier release must still compile and run.
# Usage: install_consumer_test.sh BUILD_DIR
set -euo pipefail
build=$(cd "$1" && pwd)
tests=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
fail() {
    echo "$*" >&2
    exit 1
}
quietly() { "$@" >"$work/log" 2>&1 || { cat "$work/log" && fail "failed: $*"; }; }

quietly cmake --install "$build" --prefix "$work/prefix" --component client
for path in bin/kvorumctl bin/demo_broker share/kvorum/protos/kvorum/v1/stream.proto \
    include/kvorum-client/client/controller_client.h \
    include/kvorum-client/kvorum/v1/stream.grpc.pb.h; do
    [[ -s $work/prefix/$path ]] || fail "not installed: $path"
done
if grep -rn -e '-Werror' "$work/prefix/lib" --include='*.cmake'; then
    fail "our warning flags are exported"
fi

# With all sources in one directory, ccache finds the objects of earlier runs.
cp -r "$tests/unit/client/consumer" "$tests/released" "$work"
launcher=
! command -v ccache >/dev/null || launcher="$tests/../deploy/cached-compile.sh;$work"
# Use the build's generator, because it may be the only one installed.
generator=$(sed -n 's/^CMAKE_GENERATOR:INTERNAL=//p' "$build/CMakeCache.txt")
quietly cmake -G "$generator" -S "$work/consumer" -B "$work/build" \
    -DCMAKE_PREFIX_PATH="$work/prefix" -DCMAKE_CXX_FLAGS="-O0 ${CXXFLAGS-}" \
    -DCMAKE_CXX_COMPILER_LAUNCHER="$launcher" -DRELEASED_DIR="$work/released"
quietly cmake --build "$work/build" --parallel 1
"$work/build/consumer"
"$work/build/server" || fail "the client does not work inside a gRPC server"
for source in "$tests"/released/*/consumer.cc; do
    release=$(dirname "$source")
    "$tests/released/consumer_kept.py" "$build/bin" "$release" \
        "$work/build/consumer_$(basename "$release")" || fail "the consumer of $(basename "$release") failed"
done
