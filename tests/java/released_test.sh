#!/usr/bin/env bash
# Compiles the Consumer.java of a release against today's client, and runs it on that release's data.
# Usage: released_test.sh BIN_DIR OUTPUT_DIR RELEASED_DIR     OUTPUT_DIR: of client/java/build.sh
set -euo pipefail
exec "$(dirname "$0")/../released/consumer_kept.py" "$1" "$3" \
    java -XX:TieredStopAtLevel=1 -cp "$(<"$2/classpath")" "$3/Consumer.java"
