#!/usr/bin/env bash
# Runs the tests that build.sh has built, or exits with 77 if it was skipped. The flag -h lists the flags.
# Usage: run.sh BIN_DIR [FLAG ...]
set -euo pipefail
bin=$(realpath "$1")
if [[ ! -x $bin/etcd-tools/tests ]]; then
    echo "skipped: tests/etcd/build.sh has not built the tests"
    exit 77
fi
cd "$(dirname "$0")"
exec "$bin/etcd-tools/tests" -test.v -bin "$bin" "${@:2}"
