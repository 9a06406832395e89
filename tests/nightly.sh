#!/usr/bin/env bash
# Runs the tests that take too long for CI, and reports which parts failed.
#
# Usage: tests/nightly.sh [PART ...]    default: all parts
#   asan, tsan       the tests under a sanitizer
#   slow             noisy neighbour, torture and secured tests, container images and other long runs
#   kafka            fault runs, migration and restore with Kafka brokers
#   kafka-versions   a fault run with brokers of all supported releases
#   unsigned-char    the unit tests with -funsigned-char, as on arm64
#   mutants          checks that the tests notice known bugs
#   fuzz             ten seconds for each parser
#   debian-12, debian-13   the README's commands in a container of that system
#   conda            the tests with current libraries, from deploy/environment.yml
set -euo pipefail
cd "$(dirname "$0")/.."

all=(asan tsan slow kafka kafka-versions unsigned-char mutants fuzz debian-12 debian-13 conda)
usage() { sed -n '2,13s/^# \{0,1\}//p' tests/nightly.sh; }

build() {
    cmake --preset "$1" >/dev/null
    cmake --build --preset "$1"
}

# Builds the release preset in build/$1, with the other arguments as CMake options.
build_variant() {
    cmake --preset release -B "build/$1" "${@:2}" >/dev/null
    cmake --build "build/$1" --target tested
}

run_in_conda() {
    local conda
    conda=$(command -v micromamba || command -v mamba || command -v conda) || {
        echo "nightly: this part needs conda, mamba or micromamba" >&2
        return 1
    }
    local prefix=$PWD/build/conda-environment
    [[ -d $prefix ]] || "$conda" env create --yes --prefix "$prefix" --file deploy/environment.yml
    "$conda" run --prefix "$prefix" bash -ec '
        cmake --preset release -B build/conda >/dev/null
        cmake --build build/conda
        ctest --test-dir build/conda --output-on-failure --parallel 2 --label-exclude "slow|lint"'
}

run_part() {
    case $1 in
        asan | tsan) tests/sanitizers.sh "$1" ;;
        slow)
            build release
            ctest --preset release --label-regex slow --exclude-regex '^kafka_'
            ;;
        kafka)
            build release
            ctest --preset release --label-regex slow --tests-regex '^kafka_'
            ;;
        kafka-versions)
            build release
            KAFKA_VERSIONS=4.0.2,4.2.2,4.4.0 tests/kafka/fault_run.py build/release/bin 600
            KAFKA_VERSIONS=4.1.2,4.3.2 tests/kafka/fault_run.py build/release/bin 120
            ;;
        unsigned-char)
            build_variant unsigned-char -DCMAKE_CXX_FLAGS=-funsigned-char
            ctest --test-dir build/unsigned-char --output-on-failure --parallel 2 --label-regex unit
            ;;
        mutants)
            build mutants
            ctest --test-dir build/mutants --output-on-failure --tests-regex sim_mutants
            ;;
        fuzz) tests/fuzz.sh 10 ;;
        debian-12) tests/tools/plain_debian.sh ;;
        debian-13) DEBIAN_RELEASE=trixie tests/tools/plain_debian.sh ;;
        conda) run_in_conda ;;
    esac
}

[[ ${1-} != -h && ${1-} != --help ]] || { usage && exit 0; }
for part in "$@"; do
    [[ " ${all[*]} " == *" $part "* ]] || { echo "nightly: there is no part '$part'" >&2 && usage >&2 && exit 2; }
done
(($#)) || set -- "${all[@]}"

export KVORUM_WERROR=ON
deploy/install-deps.sh --test
failed=()
for part in "$@"; do
    echo "nightly: $part"
    # A subshell in a condition would ignore `set -e`, so the part runs as a job.
    run_part "$part" &
    wait $! || failed+=("$part")
done
if ((${#failed[@]})); then
    echo "nightly: failed: ${failed[*]}" >&2
    exit 1
fi
