#!/usr/bin/env bash
# Uses valgrind to count the instructions per write in the leader's own code (BM_WriteOnLeader).
# Unlike a duration, the count is the same on every run.
set -euo pipefail
bench=${1:-$(dirname "$0")/../../build/release/bin/micro_bench}

valgrind --tool=callgrind --callgrind-out-file=/dev/null --toggle-collect='*WriteOnce*' \
  "$bench" --benchmark_filter=BM_WriteOnLeader --benchmark_format=csv 2>&1 |
  awk -F '[ ,]+' '/^"BM_/ { writes = $2 } /Collected/ { all = $NF }
    END { printf "%.0f instructions a write\n", all / writes }'
