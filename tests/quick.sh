#!/usr/bin/env bash
# Builds and runs the tests of one folder, except the slow ones. It installs only the build dependencies, so
# tests that need more tools, such as Chromium or etcd, skip or fail until `deploy/install-deps.sh --test` has run.
#
# Usage: tests/quick.sh FOLDER [CTEST_OPTION ...]
# Examples: tests/quick.sh unit/raft
#           tests/quick.sh tests/integration -R BackupScripts
set -euo pipefail
cd -P "$(dirname "$0")/.."

usage() { sed -n '2,7s/^# \{0,1\}//p' tests/quick.sh; }
case ${1-} in
    -h | --help) usage && exit 0 ;;
    '' | -*) usage >&2 && exit 2 ;;
esac

mapfile -t folders < <(grep -rlE --include=CMakeLists.txt '_test\(|add_subdirectory\(' tests/*/ |
    sed 's|/CMakeLists.txt$||' | sort)
folder=$(realpath -m --relative-to=. -- "$1")
[[ $folder == tests/* ]] || folder=tests/$folder
if ! grep -qxF -- "$folder" < <(printf '%s\n' "${folders[@]}"); then
    echo "quick.sh: $1 is not a test folder. Choose one of: ${folders[*]#tests/}" >&2
    exit 2
fi
shift

build=$PWD/build/quick
deploy/build.sh quick kvorum_protos
targets=("$folder/all")
# CMake does not know which programs a test script runs. Such tests are given the build or program directory.
if grep -rqF --include=CTestTestfile.cmake -e "$build\"" -e "$build/bin\"" -e "$build/bin;" "$build/$folder"; then
    targets+=(server/all client/all)
fi
cmake --build --preset quick --target "${targets[@]}"
tests/tools/run_ctest.py --test-dir "$build/$folder" --output-on-failure --no-tests=error --label-exclude slow \
    --parallel 2 "$@"
