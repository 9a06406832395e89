#!/usr/bin/env bash
# Installs the missing tools, and builds and runs a tier of tests/tiers.txt. Slow tests and linters are never included.
#
# Usage: tests/run.sh [--quick | --release] [--ci | --all | --extended] [CTEST_OPTION ...]
#   (default)    the first tier: consensus, storage, the state machine, and a few tests of real processes
#   --ci         the tests of every submission
#   --all        all tiers
#   --extended   all tiers but the first
#   --quick      use the build that optimizes at most the simulator and its libraries
#   --release    use the optimized build; this is the default with --extended and --all
# A selection, such as -L kafka or -R NAME, searches all tiers. -R alone builds only what its tests need, and installs
# only the first tier's tools. `deploy/install-deps.sh --test` adds the others.
set -euo pipefail
cd "$(dirname "$0")/.."
source tests/tools/phases.sh

preset=
tier=first
options=()
for argument; do
    case $argument in
        -h | --help) sed -n '2,12s/^# \{0,1\}//p' tests/run.sh && exit 0 ;;
        --quick | --release) preset=${argument#--} ;;
        --ci) tier=ci ;;
        --all | --extended) preset=${preset:-release} tier=${argument#--} ;;
        -R | --tests-regex*)
            [[ $tier != first ]] || tier=named
            options+=("$argument")
            ;;
        -L | -I | --label-regex* | --tests-information*)
            [[ $tier != first ]] || tier=all
            options+=("$argument")
            ;;
        *) options+=("$argument") ;;
    esac
done
preset=${preset:-quick}

if [[ $tier == first || $tier == named ]]; then
    phase install deploy/install-deps.sh --core
else
    phase install deploy/install-deps.sh --test
fi
selection=(--label-exclude 'slow|lint')
case $tier in
    first | ci) selection+=(--tests-regex "$(tests/tools/tiers.py "$tier")") ;;
    extended) selection+=(--exclude-regex "$(tests/tools/tiers.py first)") ;;
esac

if [[ $tier == first ]]; then
    phase build deploy/build.sh "$preset" first_tier
elif [[ $tier == named ]]; then
    phase configure deploy/build.sh "$preset" kvorum_protos
    needed=$(tests/tools/needed_targets.py "build/$preset" "${selection[@]}" "${options[@]}")
    if [[ -z $needed ]]; then
        echo "run.sh: no test matches. Slow tests are excluded, and tests/quick.sh SUITE.CASE runs a unit case." >&2
        exit 2
    fi
    read -ra targets <<<"$needed"
    phase build cmake --build --preset "$preset" --target "${targets[@]}"
else
    # Kafka downloads during the build. If that fails, the first test that needs it reports the reason.
    deploy/kafka/fetch.sh "$(<deploy/kafka/newest-version)" >/dev/null 2>&1 &
    KVORUM_OPTIMIZE_CORE=ON phase build deploy/build.sh "$preset" all
    wait
fi
phase tests tests/tools/run_ctest.py --preset "$preset" "${selection[@]}" --parallel "$(test_slots)" "${options[@]}"
[[ $tier != first ]] || echo "tests/run.sh --ci adds the simulator, the other libraries, Kafka and the checks of earlier releases.
It installs more tools, and takes much longer. CONTRIBUTING.md lists all tiers."
