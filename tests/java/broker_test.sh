#!/usr/bin/env bash
# Compiles the example broker, and runs the broker test that all languages share.
# Usage: broker_test.sh BIN_DIR OUTPUT_DIR     OUTPUT_DIR: of client/java/build.sh
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
classpath=$(<"$2/classpath")
javac -cp "$classpath" -d "$2/example" "$root/client/examples/Broker.java"
exec "$root/tests/brokers/broker_test.py" "$1" \
    java -XX:TieredStopAtLevel=1 -cp "$classpath:$2/example" Broker
