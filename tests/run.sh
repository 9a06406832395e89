#!/usr/bin/env bash
# The test command: installs what is missing, builds the release preset, and runs every test but the
# slow ones and the linters. Arguments go to ctest, for example: tests/run.sh -L unit
set -euo pipefail
cd "$(dirname "$0")/.."
source tests/tools/phases.sh

phase install deploy/install-deps.sh --test
cmake --preset release >/dev/null
phase build cmake --build --preset release
# Most tests wait for timeouts and for other processes, so two share each core. One more runs in the background.
parallel=$(($(nproc) < 4 ? 2 * $(nproc) + 1 : 9))
phase tests tests/tools/run_ctest.py --preset release --label-exclude 'slow|lint' --parallel $parallel "$@"
