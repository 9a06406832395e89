#!/usr/bin/env bash
# Builds etcd 3.6 into BIN_DIR/etcd-3.6, with links to the other programs of build.sh.
# Usage: build_older.sh BIN_DIR
set -euo pipefail
mkdir -p "$1/etcd-3.6"
cd "$1/etcd-3.6"
export CGO_ENABLED=0 GOFLAGS="-buildvcs=false -trimpath"

# etcd's module has replace directives, so `go install` refuses it.
[[ -e go.mod ]] || go mod init older
go get go.etcd.io/etcd/server/v3@v3.6.18
go build -o etcd go.etcd.io/etcd/server/v3
ln -sf ../etcd-tools/etcdctl ../etcd-tools/etcdutl .
