#!/usr/bin/env bash
# Generates the Go stubs into v1/, next to this script. Needs Go and protoc.
# Usage: generate.sh [PROTOS_DIR]
set -euo pipefail
protos=$(cd "${1:-$(dirname "$0")/../../../protos}" && pwd)
cd "$(dirname "$0")"
go build -buildvcs=false -o tools/ google.golang.org/protobuf/cmd/protoc-gen-go google.golang.org/grpc/cmd/protoc-gen-go-grpc
rm -rf v1
PATH=$PWD/tools:$PATH protoc --proto_path="$protos" --go_out=module=kvorum:. --go-grpc_out=module=kvorum:. \
    "$protos"/kvorum/v1/*.proto
