#!/usr/bin/env bash
# Builds and runs the tests of one folder, except the slow ones, or one C++ case. It installs only the build dependencies,
# so tests that need more tools, such as Chromium or etcd, skip or fail until `deploy/install-deps.sh --test` has run.
#
# Usage: tests/quick.sh FOLDER [CTEST_OPTION ...]
#        tests/quick.sh SUITE.CASE [GTEST_OPTION ...]    CASE can contain *
# Examples: tests/quick.sh unit/raft
#           tests/quick.sh tests/integration -R BackupScripts
#           tests/quick.sh 'CreateTopicsTest.*'
set -euo pipefail
cd -P "$(dirname "$0")/.."

build=$PWD/build/quick

usage() { sed -n '2,9s/^# \{0,1\}//p' tests/quick.sh; }

run_case() {
    # The last three patterns match parameterized and typed cases.
    local filter="--gtest_filter=$1:*/$1:*/$1/*:${1/./\/*.}" programs program has_run=false
    mapfile -t programs < <(grep -rlE --include='*.cc' "^(TYPED_)?TEST(_[FP])?\(${1%%.*}," tests |
        sed 's|[^/]*$|CMakeLists.txt|' | sort -u | xargs -r sed -nE 's/^ *kvorum_test\((\w+).*/\1/p')
    if ((${#programs[@]})); then
        [[ -e $build/build.ninja ]] || deploy/build.sh quick kvorum_protos
        cmake --build --preset quick --target "${programs[@]}"
    fi
    for program in "${programs[@]}"; do
        [[ $("$build/bin/$program" "$filter" --gtest_list_tests) == *"  "* ]] || continue
        "$build/bin/$program" "$filter" "${@:2}"
        has_run=true
    done
    $has_run || { echo "quick.sh: no case matches $1. Use the two names in its TEST macro." >&2 && exit 2; }
}

case ${1-} in
    -h | --help) usage && exit 0 ;;
    '' | -*) usage >&2 && exit 2 ;;
esac
if [[ $1 =~ ^[[:alnum:]_]+\.[[:alnum:]_*]+$ ]]; then
    run_case "$@"
    exit
fi

mapfile -t folders < <(grep -rlE --include=CMakeLists.txt '_test\(|add_subdirectory\(' tests/*/ |
    sed 's|/CMakeLists.txt$||' | sort)
folder=$(realpath -m --relative-to=. -- "$1")
[[ $folder == tests/* ]] || folder=tests/$folder
if ! grep -qxF -- "$folder" < <(printf '%s\n' "${folders[@]}"); then
    echo "quick.sh: $1 is not a test folder. Choose one of: ${folders[*]#tests/}" >&2
    exit 2
fi
shift

deploy/build.sh quick kvorum_protos
needed=$(tests/tools/needed_targets.py "$build" --test-dir "$build/$folder" --label-exclude slow)
read -ra targets <<<"$folder/all $needed"
cmake --build --preset quick --target "${targets[@]}"
tests/tools/run_ctest.py --test-dir "$build/$folder" --output-on-failure --no-tests=error --label-exclude slow \
    --parallel 2 "$@"
