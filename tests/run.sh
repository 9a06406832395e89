#!/usr/bin/env bash
# Installs the missing tools, builds and runs tests. Slow tests and linters are never included.
#
# Usage: tests/run.sh [--quick | --release] [--all | --extended] [CTEST_OPTION ...]
#   (default)    the C++ unit and process tests, the Python client, and one switch with stock Kafka
#   --extended   the other tests
#   --all        both groups
#   --quick      use the build that optimizes only the simulator and similar tests
#   --release    use the optimized build; this is the default with --extended and --all
# A selection, such as -L kafka or -R NAME, searches both groups. -R alone builds only what its tests need, and installs
# only the default group's tools. `deploy/install-deps.sh --test` adds the others.
set -euo pipefail
cd "$(dirname "$0")/.."
source tests/tools/phases.sh

preset=
group=core
options=()
for argument; do
    case $argument in
        -h | --help) sed -n '2,11s/^# \{0,1\}//p' tests/run.sh && exit 0 ;;
        --quick | --release) preset=${argument#--} ;;
        --all | --extended) preset=${preset:-release} group=${argument#--} ;;
        -R | --tests-regex*)
            [[ $group != core ]] || group=named
            options+=("$argument")
            ;;
        -L | -I | --label-regex* | --tests-information*)
            [[ $group != core ]] || group=all
            options+=("$argument")
            ;;
        *) options+=("$argument") ;;
    esac
done
preset=${preset:-quick}
case $group in
    named) tools=--core labels=(--label-exclude 'slow|lint') ;;
    core) tools=--core target=core_tests labels=(--label-exclude 'slow|lint|extended') ;;
    extended) tools=--test target=extended_tests labels=(--label-exclude 'slow|lint' --label-regex extended) ;;
    all) tools=--test target=all labels=(--label-exclude 'slow|lint') ;;
esac

phase install deploy/install-deps.sh "$tools"
if [[ $group == named ]]; then
    phase configure deploy/build.sh "$preset" kvorum_protos
    needed=$(tests/tools/needed_targets.py "build/$preset" "${labels[@]}" "${options[@]}")
    if [[ -z $needed ]]; then
        echo "run.sh: no test matches. Slow tests are excluded, and tests/quick.sh SUITE.CASE runs a unit case." >&2
        exit 2
    fi
    read -ra targets <<<"$needed"
    phase build cmake --build --preset "$preset" --target "${targets[@]}"
else
    # Kafka downloads during the build. If that fails, the first test that needs it reports the reason.
    deploy/kafka/fetch.sh "$(<deploy/kafka/newest-version)" >/dev/null 2>&1 &
    phase build deploy/build.sh "$preset" "$target"
    wait
fi
phase tests tests/tools/run_ctest.py --preset "$preset" "${labels[@]}" --parallel "$(test_slots)" "${options[@]}"
[[ $group != core ]] || echo "tests/run.sh --all adds the simulator, the comparisons with KRaft, the Java client, the web UI,
the runbooks, the deployment files and the checks of earlier releases. It installs more tools, and takes much longer."
