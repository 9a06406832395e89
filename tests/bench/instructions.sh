#!/usr/bin/env bash
# Prints the instructions that a write takes in the leader's own code (BM_WriteOnLeader), by valgrind:
# unlike a time, the same on every run. Usage: tests/bench/instructions.sh [MICRO_BENCH]
set -euo pipefail
bench=${1:-$(dirname "$0")/../../build/release/bin/micro_bench}

valgrind --tool=callgrind --callgrind-out-file=/dev/null --toggle-collect='*WriteOnce*' \
  "$bench" --benchmark_filter=BM_WriteOnLeader --benchmark_format=csv 2>&1 |
  awk -F '[ ,]+' '/^"BM_/ { writes = $2 } /Collected/ { all = $NF }
    END { printf "%.0f instructions a write\n", all / writes }'
