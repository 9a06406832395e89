#!/usr/bin/env bash
# Type-checks the TypeScript broker, runs node_broker_test.py on it, and then one round of faults. WORK_DIR caches its
# packages, so the npm registry is needed on the first run only. Without the packages the test is skipped (77).
# Usage: node_broker_test.sh BIN_DIR WORK_DIR
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
example=$here/../../client/examples/node

# The broker finds its packages and the schema relative to its source, so it runs from a copy with the same layout.
mkdir -p "$2/client/examples/node"
copy=$(cd "$2/client/examples/node" && pwd)
ln -sfn "$here/../../protos" "$2/protos"
rm -rf "$copy"/*.ts "$copy/build"
cp "$example"/*.{ts,json} "$copy"
if ! cmp -s "$copy/package-lock.json" "$copy/installed"; then
    if ! (cd "$copy" && timeout 600 npm ci --ignore-scripts --no-audit --no-fund); then
        echo "skipped: npm cannot install the broker's packages"
        exit 77
    fi
    cp "$copy/package-lock.json" "$copy/installed"
fi

(cd "$copy" && npm run check)
"$here/node_broker_test.py" "$1" "$copy/broker.ts"
"$here/message_faults_test.py" "$1" -- node "$copy/broker.ts"
