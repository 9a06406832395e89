#!/usr/bin/env bash
# Builds etcd's programs, the tests and the benchmark into BIN_DIR/etcd-tools, or exits with 77 if Go is too old.
# They get a folder of their own, because other tests put BIN_DIR on their PATH and expect the system's etcd.
# Usage: build.sh BIN_DIR [GO_BUILD_TAG]
set -euo pipefail
tools=$(realpath "$1")/etcd-tools
go_minor=$(go version 2>/dev/null | sed -nE 's/.* go1\.([0-9]+).*/\1/p') || true
if ((${go_minor:-0} < 27)); then
    echo "skipped: these tests need Go 1.27 or later"
    exit 77
fi
cd "$(dirname "$0")"
export CGO_ENABLED=0 GOFLAGS="-buildvcs=false -trimpath" # lets all checkouts share Go's build cache

go build -o "$tools/etcd" go.etcd.io/etcd/server/v3
go build -o "$tools/etcdctl" go.etcd.io/etcd/etcdctl/v3
go build -o "$tools/etcdutl" go.etcd.io/etcd/etcdutl/v3
go build -o "$tools/bench" ./bench
go test -c -vet=off -tags "${2-}" -o "$tools/tests"
