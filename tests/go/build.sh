#!/usr/bin/env bash
# Builds the Go test programs into BIN_DIR, with the race detector.
# Usage: build.sh BIN_DIR
set -euo pipefail
bin=$(realpath "$1")
# shellcheck source=tests/go/environment.sh
source "$(dirname "$0")/environment.sh"

for program in failure_driver node_driver scenario_steps small_broker store_driver; do
    go build -race -o "$bin/go_$program" "../../tests/go/$program.go"
done
go build -race -o "$bin/go_example_broker" ./example/broker
go test -race -vet=off -c -o "$bin/go_library_test"
