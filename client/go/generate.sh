#!/usr/bin/env bash
# Generates the stubs in kvorumv1. Needs Go and protoc.
# Usage: generate.sh [--check]    With --check, it changes nothing, and fails if the stubs are outdated.
set -euo pipefail
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

go build -o "$work/" tool
PATH=$work:$PATH protoc --proto_path=../../protos --go_out="$work" --go-grpc_out="$work" ../../protos/kvorum/v1/*.proto
stubs=$work/kvorum/v1
sed -i -E '/^\/\/ (- |\t)protoc  /d' "$stubs"/*.go # protoc's version differs between systems
if [[ ${1-} != --check ]]; then
    rm -rf kvorumv1
    cp -r "$stubs" kvorumv1
elif ! diff -rq "$stubs" kvorumv1; then
    echo "The Go stubs are outdated. Run client/go/generate.sh." >&2
    exit 1
fi
