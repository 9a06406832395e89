#!/usr/bin/env bash
# Runs broker_test.py on the broker in Node.js. WORK_DIR keeps its packages, so that npm's registry is
# needed the first time only; without them the test is skipped (77).
# Usage: node_broker_test.sh BIN_DIR WORK_DIR
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
example=$here/../../client/examples/node
mkdir -p "$2"
work=$(cd "$2" && pwd)
if ! cmp -s "$example/package-lock.json" "$work/installed"; then
    cp "$example"/package{,-lock}.json "$work"
    if ! (cd "$work" && timeout 120 npm ci --ignore-scripts --no-audit --no-fund); then
        echo "skipped: npm cannot install @grpc/grpc-js"
        exit 77
    fi
    cp "$example/package-lock.json" "$work/installed"
fi
NODE_PATH=$work/node_modules exec "$here/broker_test.py" "$1" node "$example/broker.js"
