#!/usr/bin/env bash
# Installs the missing build tools, and builds into build/PRESET/bin.
# Usage: deploy/build.sh PRESET [TARGET ...]    default: the three programs
#   quick     unoptimized, for a first try and for tests
#   release   optimized, for production and benchmarks
set -euo pipefail
cd "$(dirname "$0")/.."

if [[ ${1-} != quick && ${1-} != release ]]; then
    sed -n '2,5s/^# \{0,1\}//p' deploy/build.sh >&2
    exit 2
fi
preset=$1
shift
(($#)) || set -- kvorumd kvorumctl demo_broker

deploy/install-deps.sh
if [[ $(cmake --version 2>/dev/null) != *"version "@(4.[4-9]|4.[1-9][0-9]|[5-9].)* ]]; then
    echo "build.sh: Kvorum needs CMake 4.4 and GCC 16. deploy/conda.sh provides them: see docs/operations/install.md." >&2
    exit 1
fi
if [[ $preset == quick && -z ${CXX-} && ! -e build/quick/CMakeCache.txt ]]; then
    deploy/install-deps.sh --clang || echo "build.sh: using the system's compiler, which is slower than Clang 22" >&2
fi
cmake --preset "$preset" >/dev/null
cmake --build --preset "$preset" --target "$@"
