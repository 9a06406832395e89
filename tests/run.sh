#!/usr/bin/env bash
# Installs the missing tools, builds and runs tests. Slow tests and linters are never included.
#
# Usage: tests/run.sh [--quick | --release] [--all | --extended] [CTEST_OPTION ...]
#   (default)    the C++ unit and process tests, the Python client, and one switch with stock Kafka
#   --extended   the other tests
#   --all        both groups
#   --quick      use the unoptimized build, on which the simulator runs fewer seeds
#   --release    use the optimized build; this is the default with --extended and --all
# A selection, such as -L kafka or -R NAME, searches both groups.
set -euo pipefail
cd "$(dirname "$0")/.."
source tests/tools/phases.sh

preset=
group=core
options=()
for argument; do
    case $argument in
        -h | --help) sed -n '2,10s/^# \{0,1\}//p' tests/run.sh && exit 0 ;;
        --quick | --release) preset=${argument#--} ;;
        --all | --extended) preset=${preset:-release} group=${argument#--} ;;
        -L | -R | -I | --label-regex* | --tests-regex* | --tests-information*)
            [[ $group != core ]] || group=all
            options+=("$argument")
            ;;
        *) options+=("$argument") ;;
    esac
done
preset=${preset:-quick}
case $group in
    core) tools=--core target=core_tests labels=(--label-exclude 'slow|lint|extended') ;;
    extended) tools=--test target=extended_tests labels=(--label-exclude 'slow|lint' --label-regex extended) ;;
    all) tools=--test target=all labels=(--label-exclude 'slow|lint') ;;
esac

phase install deploy/install-deps.sh "$tools"
# Kafka downloads during the build. If that fails, the first test that needs it reports the reason.
deploy/kafka/fetch.sh "$(<deploy/kafka/newest-version)" >/dev/null 2>&1 &
phase build deploy/build.sh "$preset" "$target"
wait
phase tests tests/tools/run_ctest.py --preset "$preset" "${labels[@]}" --parallel "$(test_slots)" "${options[@]}"
[[ $group != core ]] || echo "tests/run.sh --all adds the simulator, the comparisons with KRaft, the Java client, the web UI,
the runbooks, the deployment files and the checks of earlier releases. It installs more tools, and takes much longer."
