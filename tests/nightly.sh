#!/usr/bin/env bash
# Runs the tests that take too long for CI, and reports which parts failed.
#
# Usage: tests/nightly.sh [PART ...]    default: all parts but `release`
#   release          for each release, in at most four hours: all tiers, Pulsar, `etcd` and the last upgrade on the archive's
#                    build, both sanitizers on the first tier and the two APIs, the subchart, the fuzzers and 15 minutes of new seeds
# Each other part is due after a change to the subject in its brackets.
#   optimized        all tiers on the optimized build [compiler flags]
#   asan, tsan       the tests under a sanitizer [threads, or the lifetime of objects, outside the store]
#   slow             noisy neighbour, torture and secured tests, packages, images, and a build of the benchmarks
#                    [storage, budgets, TLS, deploy or tests/bench]
#   kafka            fault runs, migration and restore with Kafka brokers [server/kafka, or the rules for brokers and partitions]
#   kafka-versions   a fault run with brokers of all supported releases [Kafka's messages, records or releases]
#   kafka-suite      Kafka's own integration tests [the results of Kafka's admin requests]
#   etcd             100,000 calls beside etcd 3.7 and 3.6, its robustness checkers, real programs and long-lived clients [server/etcd or tenants]
#   neighbours       large deletions and backups, a full memory, 200 tenants, and 15 minutes of the search for the costliest load [server/etcd or tenants]
#   pulsar           Pulsar's tests of metadata stores, and a broker and bookie through failovers [the provider or the Java library]
#   upgrade          rolling upgrades from levels 10 and 11, with Kafka brokers or old clients [records, or calls between controllers]
#   unsigned-char    the unit tests with -funsigned-char, as on arm64 [a parser or an encoding]
#   arm64            the storage tests and a mixed quorum, cross-compiled and emulated [storage formats or hashes]
#   mutants          checks that the tests notice known bugs [the simulator's checks or faults]
#   fuzz             ten seconds for each parser [a parser]
#   debian-12, debian-13   the README's commands in a container of that system [dependencies, or those commands]
#   conda            the tests with current libraries, from deploy/environment.yml [that file, or the use of gRPC]
#   kubernetes       the chart and its runbooks on kind, or on the cluster of KVORUM_TEST_KUBECONFIG [the chart or its runbooks]
set -euo pipefail
cd "$(dirname "$0")/.."
source tests/tools/phases.sh

all=(optimized asan tsan slow kafka kafka-versions kafka-suite etcd neighbours pulsar upgrade unsigned-char arm64 mutants
    fuzz debian-12 debian-13 conda kubernetes)
# The archive is made from the build of the part `conda`. The parts that need further builds follow its process tests.
release=(conda release-etcd release-pulsar release-chart release-sanitizers release-upgrade fuzz release-seeds)
usage() { sed -n '2,25s/^# \{0,1\}//p' tests/nightly.sh; }

ctest_options=(--output-on-failure --no-tests=error --parallel "$(test_slots)")

# Runs ctest in build/$1, with the other arguments as its options.
run_tests() { tests/tools/run_ctest.py --test-dir "build/$1" "${ctest_options[@]}" "${@:2}"; }

build() {
    cmake --preset "$1" >/dev/null
    cmake --build --preset "$1"
}

# Builds the programs of commit $1 in build/$2, with the other arguments as CMake options.
build_earlier_release() {
    mkdir -p "build/$2"
    git archive "$1" | tar -x -C "build/$2"
    "build/$2/deploy/install-deps.sh" # it can need a library that was dropped since
    (cd "build/$2" && cmake --preset release "${@:3}" >/dev/null)
    cmake --build "build/$2/build/release" --target kvorumd kvorumctl
}

run_in_conda() {
    local status=0
    local conda_tests=(deploy/conda.sh tests/tools/run_ctest.py --test-dir build/conda "${ctest_options[@]}")
    # data_portability_test moves a data directory between the two builds.
    deploy/build.sh quick kvorumd kvorumctl
    deploy/conda.sh cmake --preset release -B build/conda >/dev/null
    deploy/conda.sh cmake --build build/conda
    "${conda_tests[@]}" --label-exclude 'slow|lint' || status=1
    # This selects gRPC's default engine, which versions from 1.86 always use.
    GRPC_EXPERIMENTS='' "${conda_tests[@]}" --tests-regex 'Subscri|WritePipeline|^store_cpp_test$' || status=1
    "${conda_tests[@]}" --tests-regex '^(archive|data_portability|image)_test$' || status=1
    return "$status"
}

# Docker finds Compose only in a directory of plugins, so this run gets a configuration directory of its own.
add_compose() {
    add_from_conda docker-compose || return
    export DOCKER_CONFIG=$PWD/build/docker-compose
    ln -sfn bin "$DOCKER_CONFIG/cli-plugins"
    echo '{}' >"$DOCKER_CONFIG/config.json" # Podman fails without this file
}

run_slow() {
    local status=0
    type -P traefik >/dev/null || add_from_conda traefik || echo "nightly: the tests with traefik will be skipped." >&2
    docker compose version &>/dev/null || add_compose || echo "nightly: the tests with Compose will be skipped." >&2
    build release
    cmake --build --preset release --target benchmarks || status=1
    run_tests release --label-regex slow --exclude-regex '^(kafka|pulsar)_' || status=1
    return "$status"
}

# Tests the programs in $1 with the scenarios that the other arguments name, or with all of them.
run_on_kubernetes() {
    if [[ -n ${KVORUM_TEST_KUBECONFIG-} ]]; then
        tests/kubernetes/run.py "$KVORUM_TEST_KUBECONFIG" "$@"
    elif hash kind podman helm kubectl; then
        build_earlier_release f7fd6d8 image-0.6
        cmake --build build/image-0.6/build/release --target demo_broker
        tests/kubernetes/kind.sh "$1" build/image-0.6 build/image-0.6/build/release/bin "${@:2}"
    else
        echo "skipped: see tests/kubernetes/README.md for the tools that this part needs"
        [[ ${CI-} != true ]]
    fi
}

# Tests the programs in $1.
run_etcd() {
    local programs=$PWD/build/kubernetes-server # the environment is named after its first package
    tests/etcd/build.sh "$1" robustness
    add_from_conda kubernetes-server coredns traefik vault seaweedfs postgresql python pip
    "$programs/bin/pip" install --quiet 'patroni[etcd3,psycopg2-binary]' etcd3
    mvn -B -q -f tests/etcd/clients/pom.xml org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
        -DoutputDirectory="$programs/bin/jetcd"
    CGO_ENABLED=0 go -C tests/etcd/clients/vitess test -c -vet=off -buildvcs=false -trimpath -tags vitess -o "$programs/bin/vitess-topology"
    tests/etcd/run.sh "$1" -test.run 'Differential|Robustness|Program' -calls 100000 -seed "$EPOCHSECONDS" \
        -programs "$programs/bin"
    tests/etcd/build_older.sh "$1"
    tests/etcd/run.sh "$1" -test.run 'Differential|EveryExport' -calls 100000 -seed "$EPOCHSECONDS" \
        -etcd-bin "$(realpath "$1")/etcd-3.6"
}

# Tests the isolation of tenants in the programs in $1, one test at a time.
run_neighbours() {
    local status=0
    tests/etcd/build.sh "$1"
    tests/etcd/run.sh "$1" -test.run 'LargeDeletion|DiskReplacement|SmallMemory|SmallLists|200Tenants|LargeBackup' \
        -test.parallel 1 -full-size || status=1
    tests/etcd/run.sh "$1" -test.run Search -search 15m -seed "$EPOCHSECONDS" -save "$PWD/build/costliest.json" || status=1
    return "$status"
}

unoptimized=(--toolchain "$PWD/deploy/cmake/prefer_clang.cmake" -DKVORUM_WERROR=OFF -DKVORUM_PRECOMPILE=ON
    -DCMAKE_BUILD_TYPE=Debug '-DCMAKE_CXX_FLAGS_DEBUG=-O0 -DNDEBUG')

# Upgrades commit $1, which is built in build/$2, to the programs in $3 under traffic from its own libraries.
upgrade_under_old_clients() {
    build_earlier_release "$1" "$2" "${unoptimized[@]}"
    cmake --build "build/$2/build/release" --target demo_broker node_driver
    # Earlier releases build offline only with Debian's Maven, whose default plug-ins Debian packages.
    "build/$2/deploy/install-deps.sh" --java
    PATH=/usr/bin:$PATH "build/$2/client/java/build.sh"
    tests/partitions/service_upgrade_run.py "$3" "build/$2"
    [[ $1 != 6ca4fa0 ]] || tests/partitions/tenant_upgrade_run.py "$3" "build/$2"
    if [[ $1 == f7fd6d8 ]]; then
        tests/released/old_level_run.py "$3" "build/$2/build/release/bin"
        tests/etcd/build.sh "$3"
        tests/etcd/run.sh "$3" -test.run UpgradeToLevel12 -old-bin "$PWD/build/$2/build/release/bin"
    fi
}

run_upgrades() {
    build release
    upgrade_under_old_clients 6ca4fa0 level-10 build/release/bin
    upgrade_under_old_clients f7fd6d8 level-11 build/release/bin
    tests/kafka/life_cycle_run.py build/release/bin --old build/level-11/build/release/bin
    OLD_BIN_DIR=build/level-11/build/release/bin tests/integration/safe_defaults_test.py build/release/bin UpgradeTest
}

run_mutants() {
    local programs
    # The last column of mutants.txt starts with a test program, or with a flag of the simulator.
    mapfile -t programs < <(awk -F'|' '!/^#/ && split($4, words, " ") && words[1] !~ /^--/ { print words[1] }' tests/sim/mutants.txt)
    cmake --preset mutants >/dev/null
    cmake --build --preset mutants --target kvorum_sim "${programs[@]}"
    run_tests mutants --tests-regex sim_mutants
}

run_new_seeds() {
    local end=$((SECONDS + 15 * 60)) base=$((EPOCHSECONDS * 1000000)) mode
    for (( ; SECONDS < end; base += 100)); do
        for mode in --seconds=30 --kafka --services --tenants; do
            build/conda/bin/kvorum_sim --jobs "$(nproc)" --seeds 100 --base "$base" "$mode"
        done
    done
}

run_part() {
    case $1 in
        # The steps of the part `release`.
        release-sanitizers)
            TARGETS='first_tier etcd_front_unit_test kvorumd kvorumctl' tests/sanitizers.sh -- --tests-regex \
                "$(tests/tools/tiers.py first)|^WritePipelineTest|^KeyValueTest|^(etcd_front_unit|etcd_differential|etcd_processes)_test$"
            ;;
        release-pulsar) deploy/conda.sh tests/tools/run_ctest.py --test-dir build/conda "${ctest_options[@]}" --tests-regex '^pulsar_' ;;
        release-etcd) run_etcd build/conda/bin ;;
        release-chart) run_on_kubernetes build/conda/bin subchart ;;
        release-upgrade) upgrade_under_old_clients f7fd6d8 level-11 build/conda/bin ;;
        release-seeds) run_new_seeds ;;
        optimized) tests/run.sh --all --no-tests=error ;;
        asan | tsan) tests/sanitizers.sh "$1" ;;
        slow) run_slow ;;
        kafka)
            build release
            run_tests release --label-regex slow --tests-regex '^kafka_'
            ;;
        kafka-versions)
            build release
            KAFKA_VERSIONS=4.0.2,4.2.2,$(<deploy/kafka/newest-version) tests/kafka/fault_run.py build/release/bin 240
            KAFKA_VERSIONS=4.1.2,4.3.2 tests/kafka/fault_run.py build/release/bin 120
            ;;
        kafka-suite)
            deploy/build.sh release
            tests/kafka/suite/run.py build/release/bin
            ;;
        etcd)
            deploy/build.sh release
            run_etcd build/release/bin
            ;;
        neighbours)
            deploy/build.sh release
            run_neighbours build/release/bin
            ;;
        pulsar)
            build release
            run_tests release --tests-regex '^pulsar_'
            ;;
        upgrade) run_upgrades ;;
        unsigned-char)
            cmake --preset quick -B build/unsigned-char -DCMAKE_CXX_FLAGS=-funsigned-char >/dev/null
            cmake --build build/unsigned-char --target tested
            run_tests unsigned-char --label-regex unit
            ;;
        arm64)
            deploy/build.sh quick
            tests/arm64/run.sh build/quick/bin
            ;;
        mutants) run_mutants ;;
        fuzz) tests/fuzz.sh 10 ;;
        debian-12) tests/tools/plain_debian.sh ;;
        debian-13) DEBIAN_RELEASE=trixie tests/tools/plain_debian.sh ;;
        conda) run_in_conda ;;
        kubernetes)
            deploy/build.sh release
            run_on_kubernetes build/release/bin
            ;;
    esac
}

[[ ${1-} != -h && ${1-} != --help ]] || { usage && exit 0; }
(($#)) || set -- "${all[@]}"
parts=()
for part in "$@"; do
    if [[ $part == release ]]; then
        parts+=("${release[@]}")
    elif [[ " ${all[*]} ${release[*]} " == *" $part "* ]]; then
        parts+=("$part")
    else
        echo "nightly: there is no part '$part'" >&2 && usage >&2 && exit 2
    fi
done
set -- "${parts[@]}"

export KVORUM_WERROR=ON
deploy/install-deps.sh --lint
add_grpcurl_and_helm
failed=()
for part in "$@"; do
    echo "nightly: $part"
    start=$SECONDS
    # The part runs in the foreground and outside a condition, because a background job would
    # pass an ignored SIGINT on to the tests, and a condition would disable `set -e`.
    set +e
    (
        set -e
        run_part "$part"
    )
    status=$?
    set -e
    ((status == 0)) || failed+=("$part")
    echo "nightly: $part took $((SECONDS - start)) s"
done
if ((${#failed[@]})); then
    echo "nightly: failed: ${failed[*]}" >&2
    exit 1
fi
