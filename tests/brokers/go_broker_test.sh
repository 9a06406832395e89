#!/usr/bin/env bash
# Builds the Go example broker in WORK_DIR and runs broker_test.py on it. The Go module proxy is needed
# on the first run only; without it the test is skipped (77).
# Usage: go_broker_test.sh BIN_DIR WORK_DIR
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
bin=$(cd "$1" && pwd)
mkdir -p "$2"
cd "$2"
rm -f ./*.go
cp "$here"/../../client/examples/go/{*.go,go.mod,go.sum,generate.sh} .
if ! timeout 600 go mod download; then
    echo "skipped: cannot download the Go modules"
    exit 77
fi
if [[ -n $(gofmt -l ./*.go) ]]; then
    gofmt -d ./*.go
    exit 1
fi
# -trimpath lets all checkouts share Go's build cache, and unoptimized code compiles faster.
export GOFLAGS="${GOFLAGS-} -trimpath '-gcflags=all=-N -l -dwarf=false'"
./generate.sh "$here/../../protos"
go build -buildvcs=false -o broker .
exec "$here/broker_test.py" "$bin" "$PWD/broker"
