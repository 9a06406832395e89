#!/usr/bin/env bash
# Checks the Go client and its test programs with gofmt, go vet and staticcheck, and that its stubs are current.
set -euo pipefail
# shellcheck source=tests/go/environment.sh
source "$(dirname "$0")/environment.sh"

./generate.sh --check
if gofmt -l . ../../tests/go | grep .; then
    echo "Run gofmt -w on these files." >&2
    exit 1
fi
tools=$(mktemp -d)
trap 'rm -rf "$tools"' EXIT
((go_minor >= 26)) && version=v0.8.2 || version=v0.6.1 # each supports only recent releases of Go
GOBIN=$tools go install "honnef.co/go/tools/cmd/staticcheck@$version"
GOFLAGS+=" -race" # reuses the packages that the tests have compiled
for code in ./... ../../tests/go/*.go; do
    go vet "$code"
    "$tools/staticcheck" "$code"
done
