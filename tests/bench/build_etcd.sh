#!/usr/bin/env bash
# Builds the etcd server that write_bench and stream_bench compare with, as build/etcd/etcd.
# Needs Go 1.27 or later. Usage: build_etcd.sh [VERSION]
set -euo pipefail
version=${1:-v3.7.5}
module=go.etcd.io/etcd/server/v3
folder=$(dirname "$0")/../../build/etcd

if ! command -v go >/dev/null; then
  echo "Go is not installed. Install Go 1.27 or later, or run the benchmarks with --no-etcd." >&2
  exit 1
fi
mkdir -p "$folder"
cd "$folder"
# `go install` rejects etcd's replace directives, so etcd is built as a dependency of an empty module.
rm -f go.mod go.sum
go mod init benchmark-peer
go get "$module@$version"
CGO_ENABLED=0 go build -o etcd "$module"
./etcd --version
