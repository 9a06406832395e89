#!/usr/bin/env bash
# Generates the stubs in kvorumv1 and example. Needs Go and protoc.
# Usage: generate.sh [--check]    With --check, it changes nothing, and fails if the stubs are outdated.
set -euo pipefail
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

go build -o "$work/" tool
PATH=$work:$PATH protoc --proto_path=../../protos --go_out="$work" --go-grpc_out="$work" ../../protos/kvorum/v1/*.proto
stubs=$work/kvorum/v1
PATH=$work:$PATH protoc --proto_path=example --go-grpc_out="$work" example/counter.proto
sed -i -E '/^\/\/ (- |\t)protoc  /d' "$stubs"/*.go "$work"/*.go # protoc's version differs between systems
if [[ ${1-} != --check ]]; then
    rm -rf kvorumv1
    cp -r "$stubs" kvorumv1
    cp "$work/counter_grpc.pb.go" example
elif ! diff -rq "$stubs" kvorumv1 || ! diff -q "$work/counter_grpc.pb.go" example; then
    echo "The Go stubs are outdated. Run client/go/generate.sh." >&2
    exit 1
fi
