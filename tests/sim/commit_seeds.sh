#!/usr/bin/env bash
# Runs 100 seeds that follow from the commit's hash, so that each change explores new runs and a failure can be repeated.
# If one exposes an older fault, fix that fault or its check, and add the seed to regressions.txt.
# Usage: commit_seeds.sh KVORUM_SIM
set -euo pipefail

hash=$(git -C "$(dirname "$0")" rev-parse HEAD 2>/dev/null) || hash=1 # an exported tree has no commit
base=$((16#${hash:0:12} * 100))
"$1" --jobs 2 --base "$base" --seeds 60
"$1" --jobs 2 --base "$base" --seeds 20 --kafka
"$1" --jobs 2 --base "$base" --seeds 20 --services
