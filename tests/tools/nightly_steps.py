"""The steps of tests/nightly.sh. The checks of a release use fixed seeds, and name all sources that they read."""
from dataclasses import dataclass

from step_runner import Build, Check

PREVIOUS_RELEASE = "b18b0da"  # 0.7.0
FIXED_SEED = "1"
NEW_SEED = '"$EPOCHSECONDS"'

PHASES = "source tests/tools/phases.sh\n"
CTEST = 'tests/tools/run_ctest.py --output-on-failure --no-tests=error --parallel "$(test_slots)"'

SKIP_RULES = ("tests/tools/run_ctest.py", "tests/tools/expected_skips.txt")
GO_SOURCES = ("tests/etcd", "client/go", "tests/tools/phases.sh", *SKIP_RULES)
# Scripts run the manual, the libraries and the deployment files. The server's C++ reaches them only as programs.
SCRIPT_SOURCES = (".", *(f":!{path}" for path in (
    "server/*.cc", "server/*.h", "storage/*.cc", "storage/*.h", "tests/sim", "tests/fuzz", "tests/unit/*_test.cc",
    "tests/tools/nightly*", "CONTRIBUTING.md", ".github")))


def ctest(build: str, options: str, prefix: str = "") -> str:
    return f"{PHASES}{prefix} {CTEST} --test-dir build/{build} {options}"


def conda_ctest(options: str, prefix: str = "") -> str:
    return ctest("conda", options, f"{prefix} deploy/conda.sh")


def preset(name: str, targets: str) -> str:
    return f"cmake --preset {name} >/dev/null\ncmake --build --preset {name} --target {targets}"


def files(folder: str, names: str) -> tuple[str, ...]:
    return tuple(f"{folder}/{name}" for name in names.split())


@dataclass(frozen=True)
class Programs:
    """A directory of programs under test, with the builds that fill it."""

    bin: str
    build: Build

    @property
    def with_go_tests(self) -> tuple[Build, ...]:
        return self.build, Build(f"{self.build.name}-go-tests", f"tests/etcd/build.sh {self.bin} robustness",
                                 (self.build,), files(self.bin, "etcd-tools/*"))


TOOLS = Build("tools", f"deploy/install-deps.sh --lint\n{PHASES}add_grpcurl_and_helm")
# These are the options of .ci/run, so nothing is compiled after it.
QUICK = Build("quick-programs", "KVORUM_OPTIMIZE_CORE=ON deploy/build.sh quick", (TOOLS,),
              files("build/quick/bin", "kvorumd kvorumctl"))
OPTIMIZED = Programs("build/release/bin", Build(
    "optimized-programs", "deploy/build.sh release kvorumd kvorumctl demo_broker node_driver kvorum_wall_clock",
    (TOOLS,)))
OPTIMIZED_TESTS = Build("optimized-tests", preset("release", "all"), (TOOLS,))

CONDA = Build("conda-programs", """
    deploy/conda.sh cmake --preset release -B build/conda >/dev/null
    deploy/conda.sh cmake --build build/conda --target server/all client/all tests/support/all node_driver""", (TOOLS,))
ARCHIVE = Programs("build/unpacked/bin", Build("archive", """
    rm -rf build/nightly/archive build/unpacked/lib
    archive=$(deploy/conda.sh deploy/archive.sh build/nightly/archive build/conda/bin)
    mkdir -p build/unpacked
    tar -xzf "$archive" --strip-components=1 -C build/unpacked
    ln -sfr build/conda/bin/{node_driver,shard_node,kvorum_wall_clock.so} build/unpacked/bin""", (CONDA,), files(
    "build/unpacked", "bin/kvorumd bin/kvorumctl bin/demo_broker bin/*node* bin/*.so lib/kvorum/*")))
# A release does not repeat the tests with these labels or names, because CI has run them and they start no controller.
CI_LABELS = "unit|protocol|scenario|sim"
CI_NAMES = "^(claim_.*|etcd_schema_test|chart_test|chart_access_test)$"
PROCESS_TESTS = Build("process-tests", f"""
    targets=$(tests/tools/needed_targets.py build/conda -LE '^(slow|lint|{CI_LABELS})$' -E '{CI_NAMES}')
    deploy/conda.sh cmake --build build/conda --target $targets""", (CONDA,),
                      ("build/conda/bin/*", "!build/conda/bin/go_*"))  # a test builds the Go programs
CONDA_TESTS = Build("conda-tests", "deploy/conda.sh cmake --build build/conda", (CONDA,))

THREADED_PROGRAMS = ("kvorumd kvorumctl demo_broker integration_test locks_test store_driver node_driver "
                     "storage_test storage_unit_test runtime_test net_test rpc_test gateway_unit_test")
THREADED_TESTS = ("^(Store|Transaction|LockLibrary|Failover|WritePipeline|KeyValue)Test[.]|"
                  "^(store_cpp|node_cpp|storage|storage_unit|runtime|net|rpc|gateway_unit|"
                  "etcd_differential|etcd_processes)_test$")
THREADED = Build("tsan-programs", preset("tsan", f"{THREADED_PROGRAMS} kvorum_tsan_grpc"), (TOOLS,),
                 files("build/tsan/bin", f"{THREADED_PROGRAMS} *.so"))

OLD_TREE = f"build/releases/{PREVIOUS_RELEASE}"
OLD_BIN = f"{OLD_TREE}/build/release/bin"
OLD = Build("previous-release", f"tests/tools/build_release.sh {PREVIOUS_RELEASE}", (TOOLS,),
            files(OLD_BIN, "kvorumd kvorumctl demo_broker node_driver"))

# The environment is named after its first package.
ETCD_USERS = f"""{PHASES}
    programs=$PWD/build/kubernetes-server/bin
    add_from_conda kubernetes-server kubernetes-client coredns traefik vault seaweedfs postgresql python pip
    "$programs/pip" install --quiet 'patroni[etcd3,psycopg2-binary]' etcd3
    mvn -B -q -f tests/etcd/clients/pom.xml dependency:copy-dependencies -DoutputDirectory="$programs/jetcd"
    CGO_ENABLED=0 go -C tests/etcd/clients/vitess test -c -vet=off -buildvcs=false -trimpath -tags vitess \\
        -o "$programs/vitess-topology"
"""


def go_check(name: str, programs: Programs, flags: str, before: str = "", needs: tuple[Build, ...] = ()) -> Check:
    return Check(name, f"{before}\ntests/etcd/run.sh {programs.bin} {flags}", (*programs.with_go_tests, *needs),
                 GO_SOURCES if programs is ARCHIVE else ())


def script_check(name: str, programs: Programs, script: str, needs: tuple[Build, ...] = ()) -> Check:
    return Check(name, script, (programs.build, *needs), SCRIPT_SOURCES if programs is ARCHIVE else ())


def etcd(name: str, programs: Programs, seed: str) -> list[Check]:
    calls = f"-calls 100000 -seed {seed}"
    return [
        go_check(f"{name}-3.7", programs, f"-test.run Differential {calls}"),
        go_check(f"{name}-3.6", programs,
                 f"-test.run 'Differential|EveryExport' {calls} -etcd-bin \"$PWD/{programs.bin}/etcd-3.6\"",
                 f"tests/etcd/build_older.sh {programs.bin}"),
        go_check(f"{name}-moves", programs, "-test.run TestMove -all-faults -test.parallel 2",
                 f"tests/etcd/build_older.sh {programs.bin}"),
        go_check(f"{name}-robustness", programs, "-test.run Robustness"),
        go_check(f"{name}-programs", programs, '-test.run Program -programs "$programs"', ETCD_USERS),
    ]


def isolation(name: str, programs: Programs) -> list[Check]:
    return [
        go_check(f"{name}-replay", programs, "-test.run ReplayOfLoads -replay costly/costliest.json"),
        go_check(f"{name}-isolation", programs, "-test.parallel 1 -full-size -test.run "
                 "'LargeDeletion|DiskReplacement|SmallMemory|SmallLists|200Tenants|LargeBackup'"),
    ]


def upgrade(name: str, programs: Programs) -> list[Check]:
    return [
        script_check(f"{name}-services", programs,
                     f"tests/partitions/service_upgrade_run.py {programs.bin} {OLD_TREE}", (OLD,)),
        script_check(f"{name}-levels", programs, f"tests/released/old_level_run.py {programs.bin} {OLD_BIN}", (OLD,)),
        script_check(f"{name}-tenants", programs, f"tests/released/tenant_upgrade_run.py {programs.bin} {OLD_BIN}",
                     (OLD,)),
        go_check(f"{name}-etcd", programs, f'-test.run RollingUpgrade -old-bin "$PWD/{OLD_BIN}"', needs=(OLD,)),
    ]


def pulsar(name: str, programs: Programs) -> Check:
    return script_check(name, programs,
                        f"timeout --foreground 90m tests/pulsar/pulsar_test.py {programs.bin} build/pulsar")


def kubernetes(name: str, programs: Programs, scenario: str = "") -> Check:
    return script_check(name, programs, f"""
        if [[ -n ${{KVORUM_TEST_KUBECONFIG-}} ]]; then
            tests/kubernetes/run.py "$KVORUM_TEST_KUBECONFIG" {programs.bin} {scenario}
        else
            tests/kubernetes/kind.sh {programs.bin} {scenario}
        fi""")


def process_check(name: str, script: str, needs: tuple[Build, ...] = ()) -> Check:
    """Tests in ctest run the programs in build/conda/bin, of which the archive has stripped copies."""
    return script_check(name, ARCHIVE, script, (PROCESS_TESTS, *needs))


# .ci/run also records these passes when it is started directly.
CI = {part: Check(f"ci-{part}", f".ci/run {part}", (TOOLS,), (".",)) for part in ("tests", "lint", "readme")}
RELEASE = [
    *CI.values(),
    process_check("release-processes", conda_ctest(f"-LE '^(slow|lint|kafka|{CI_LABELS})$' -E '{CI_NAMES}'")),
    process_check("release-kafka", conda_ctest("-L '^kafka$'")),
    # The empty variable selects gRPC's default engine, which versions from 1.86 always use.
    process_check("release-grpc-engine",
                  conda_ctest("-R 'Subscri|WritePipeline|^store_cpp_test$'", "GRPC_EXPERIMENTS=''")),
    process_check("release-packaging", conda_ctest("-R '^(archive|data_portability|image)_test$'"), (QUICK,)),
    *etcd("release-etcd", ARCHIVE, FIXED_SEED),
    *isolation("release", ARCHIVE),
    script_check("release-noisy-neighbour", ARCHIVE,
                 f"timeout --foreground 20m tests/isolation/noisy_neighbour_test.py {ARCHIVE.bin}"),
    *upgrade("release-upgrade", ARCHIVE),
    pulsar("release-pulsar", ARCHIVE),
    kubernetes("release-chart", ARCHIVE, "subchart"),
    Check("release-tsan",
          f"TARGETS=kvorum_tsan_grpc tests/sanitizers.sh tsan -- --no-tests=error -R '{THREADED_TESTS}'",
          (THREADED,), SCRIPT_SOURCES),
]


@dataclass(frozen=True)
class Part:
    summary: str
    due_after: str
    checks: list[Check]


def single(name: str, summary: str, due_after: str, script: str, needs: Build = TOOLS) -> dict[str, Part]:
    return {name: Part(summary, due_after, [Check(name, script, (needs,))])}


# Docker finds Compose only in a directory of plugins, so this run gets a configuration directory of its own.
PROXY_AND_COMPOSE = f"""{PHASES}
    type -P traefik >/dev/null || add_from_conda traefik || echo "The tests with Traefik will be skipped."
    if ! docker compose version &>/dev/null && add_from_conda docker-compose; then
        export DOCKER_CONFIG=$PWD/build/docker-compose
        ln -sfn bin "$DOCKER_CONFIG/cli-plugins"
        echo '{{}}' >"$DOCKER_CONFIG/config.json" # Podman fails without this file
    fi
"""
# The last column of mutants.txt starts with a test program, or with a flag of the simulator.
MUTANTS_PROGRAMS = """$(awk -F'|' '!/^#/ && split($4, words, " ") && words[1] !~ /^--/ { print words[1] }' \\
    tests/sim/mutants.txt)"""
NEW_SIMULATIONS = f"""
    for ((base = {NEW_SEED} * 1000000; SECONDS < 15 * 60; base += 100)); do
        for mode in --seconds=30 --kafka --services --tenants; do
            build/release/bin/kvorum_sim --jobs "$(nproc)" --seeds 100 --base "$base" "$mode"
        done
    done"""
THREADS = "threads, or the lifetime of objects, outside the store"
TENANTS = "server/etcd or tenants"
README = "dependencies, or those commands"

SCHEDULED = {
    **single("optimized", "all tiers on the optimized build", "compiler flags", "tests/run.sh --all --no-tests=error"),
    **single("asan", "the tests under AddressSanitizer and UndefinedBehaviorSanitizer", THREADS,
             "tests/sanitizers.sh asan"),
    **single("tsan", "the tests under ThreadSanitizer", THREADS, "tests/sanitizers.sh tsan"),
    "slow": Part("noisy neighbour, torture and secured tests, packages, images, and a build of the benchmarks",
                 "storage, budgets, TLS, deploy or tests/bench", [
                     Check("slow-benchmarks", preset("release", "benchmarks"), (OPTIMIZED_TESTS,)),
                     Check("slow-tests", PROXY_AND_COMPOSE + ctest("release", "-L slow -E '^(kafka|pulsar)_'"),
                           (OPTIMIZED_TESTS,))]),
    **single("kafka", "fault runs, migration and restore with Kafka brokers",
             "server/kafka, or the rules for brokers and partitions", ctest("release", "-L slow -R '^kafka_'"),
             OPTIMIZED_TESTS),
    **single("kafka-versions", "a fault run with brokers of all supported releases",
             "Kafka's messages, records or releases", """
        KAFKA_VERSIONS=4.0.2,4.2.2,$(<deploy/kafka/newest-version) tests/kafka/fault_run.py build/release/bin 240
        KAFKA_VERSIONS=4.1.2,4.3.2 tests/kafka/fault_run.py build/release/bin 120""", OPTIMIZED_TESTS),
    **single("kafka-suite", "Kafka's own integration tests", "the results of Kafka's admin requests",
             f"tests/kafka/suite/run.py {OPTIMIZED.bin}", OPTIMIZED.build),
    "etcd": Part("100,000 new calls beside etcd 3.7 and 3.6, its robustness checkers, and real programs", TENANTS,
                 etcd("etcd", OPTIMIZED, NEW_SEED)),
    "neighbours": Part("the saved costly loads, 15 minutes of search for more, and tenants at full size", TENANTS, [
        *isolation("neighbours", OPTIMIZED),
        go_check("neighbours-shares", OPTIMIZED, "-test.run TopShows -replay costly/costliest.json"),
        go_check("neighbours-search", OPTIMIZED,
                 f'-test.run SearchFor -search 15m -seed {NEW_SEED} -save "$PWD/build/costliest.json"')]),
    "pulsar": Part("Pulsar's tests of metadata stores, and a broker and bookie through failovers",
                   "the provider or the Java library", [pulsar("pulsar", OPTIMIZED)]),
    "upgrade": Part("rolling upgrades from the previous release, with Kafka brokers or old clients",
                    "records, or calls between controllers", [
                        *upgrade("upgrade", OPTIMIZED),
                        Check("upgrade-kafka", f"tests/kafka/life_cycle_run.py {OPTIMIZED.bin} --old {OLD_BIN}",
                              (OPTIMIZED_TESTS, OLD))]),
    **single("unsigned-char", "the unit tests with -funsigned-char, as on arm64", "a parser or an encoding", f"""
        cmake --preset quick -B build/unsigned-char -DCMAKE_CXX_FLAGS=-funsigned-char >/dev/null
        cmake --build build/unsigned-char --target tested
        {ctest("unsigned-char", "-L unit")}"""),
    **single("arm64", "the storage tests and a mixed quorum, cross-compiled and emulated", "storage formats or hashes",
             "tests/arm64/run.sh build/quick/bin", QUICK),
    **single("mutants", "checks that the tests notice known bugs", "the simulator's checks or faults",
             f"{preset('mutants', f'kvorum_sim {MUTANTS_PROGRAMS}')}\n{ctest('mutants', '-R sim_mutants')}"),
    **single("fuzz", "ten seconds for each parser", "a parser", "tests/fuzz.sh 10"),
    "seeds": Part("15 minutes of new seeds for the simulator, and a new seed for each library's store test",
                  "consensus, the state machine or a library", [
                      Check("seeds-simulator", NEW_SIMULATIONS, (OPTIMIZED_TESTS,)),
                      Check("seeds-store", ctest("release", "-R '^store_[a-z]+_test$'", f"KVORUM_SEED={NEW_SEED}"),
                            (OPTIMIZED_TESTS,))]),
    **single("debian-12", "the README's commands in a container of Debian 12", README, "tests/tools/plain_debian.sh"),
    **single("debian-13", "the same for Debian 13", README, "DEBIAN_RELEASE=trixie tests/tools/plain_debian.sh"),
    "conda": Part("the tests with current libraries, from deploy/environment.yml", "that file, or the use of gRPC", [
        Check("conda-unit", conda_ctest(f"-L '^({CI_LABELS})$'"), (CONDA_TESTS,)),
        *(check for check in RELEASE if PROCESS_TESTS in check.needs)]),
    "kubernetes": Part("the chart and its runbooks on kind, or on the cluster of KVORUM_TEST_KUBECONFIG",
                       "the chart or its runbooks", [kubernetes("kubernetes", OPTIMIZED)]),
}
