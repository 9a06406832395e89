#!/usr/bin/env bash
# Runs broker_test.py on the Node.js broker. WORK_DIR caches its packages, so the npm registry is
# needed on the first run only. Without the packages the test is skipped (77).
# Usage: node_broker_test.sh BIN_DIR WORK_DIR
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
example=$here/../../client/examples/node
mkdir -p "$2"
work=$(cd "$2" && pwd)
if ! cmp -s "$example/package-lock.json" "$work/installed"; then
    cp "$example"/package{,-lock}.json "$work"
    if ! (cd "$work" && timeout 600 npm ci --ignore-scripts --no-audit --no-fund); then
        echo "skipped: npm cannot install @grpc/grpc-js"
        exit 77
    fi
    cp "$example/package-lock.json" "$work/installed"
fi
NODE_PATH=$work/node_modules exec "$here/broker_test.py" "$1" node "$example/broker.js"
