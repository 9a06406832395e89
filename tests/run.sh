#!/usr/bin/env bash
# The test command: installs what is missing, builds the release preset, and runs every test but the
# slow ones and the linters. Arguments go to ctest, for example: tests/run.sh -L unit
set -euo pipefail
cd "$(dirname "$0")/.."
source tests/tools/phases.sh

phase install deploy/install-deps.sh --test
cmake --preset release >/dev/null
phase build cmake --build --preset release
phase tests tests/tools/run_ctest.py --preset release --label-exclude 'slow|lint' "$@"
