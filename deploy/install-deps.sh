#!/usr/bin/env bash
# Installs the packages that Kvorum needs on Debian 12 or 13, with apt. The compilers and interpreters of
# docs/operations/install.md must be there already. The options for tests also create build/python.
#   deploy/install-deps.sh            to build and run
#   deploy/install-deps.sh --core     also what tests/run.sh uses by default
#   deploy/install-deps.sh --test     also what all tests and benchmarks use
#   deploy/install-deps.sh --lint     also the linters, and Clang for the sanitizers and the fuzzer
#   deploy/install-deps.sh --clang    only the compiler that the quick preset prefers
#   deploy/install-deps.sh --arm64    also the cross compiler and the emulator of tests/arm64/run.sh
#   deploy/install-deps.sh --java     only Maven, which builds the Java client and is part of --test
#   deploy/install-deps.sh --etcd     only etcdctl
#   deploy/install-deps.sh --runtime  only the libraries that a build with Debian's packages links
# Does nothing if everything is installed. In an active conda environment that was created from
# deploy/environment.yml, the compiler and the libraries come from that environment.
set -euo pipefail

if [[ $(uname -s) == Darwin ]]; then
    echo "install-deps: Kvorum builds on Linux only. On macOS, use Docker Compose: see docs/operations/docker.md." >&2
    exit 1
fi

runtime=(
    libgrpc++1.51 libprotobuf32 librocksdb7.8 libspdlog1.10 libfmt9 libxxhash0 libjemalloc2
    libprometheus-cpp-core1.0 libssl3 libre2-9 libsimdjson14 libnghttp2-14 zlib1g
)
system=$(sed -nE 's/^(ID|VERSION_ID)="?([^"]*)"?$/\1=\2/p' /etc/os-release 2>/dev/null | sort | cut -d= -f2 | xargs) || true
if [[ $system == "debian 13" ]]; then
    runtime=(
        libgrpc++1.51t64 libprotobuf32t64 librocksdb9.10 libspdlog1.15 libfmt10 libxxhash0 libjemalloc2
        libprometheus-cpp-core1.0 libssl3t64 libre2-11 libsimdjson25 libnghttp2-14 zlib1g
    )
fi
build=(
    ninja-build ccache lld pkg-config git dpkg-dev patchelf libc6-dev
    libgrpc++-dev protobuf-compiler-grpc libprotobuf-dev protobuf-compiler
    libabsl-dev librocksdb-dev libspdlog-dev libfmt-dev libcli11-dev prometheus-cpp-dev libxxhash-dev
    libjemalloc-dev libtomlplusplus-dev libssl-dev nlohmann-json3-dev libsimdjson-dev
    libasio-dev libboost-dev libcrypt-dev libnghttp2-dev zlib1g-dev libre2-dev libgtest-dev libgmock-dev libbenchmark-dev
)
in_conda=0
if [[ -e ${CONDA_PREFIX:-/nonexistent}/include/grpcpp/grpcpp.h && -e $CONDA_PREFIX/include/rocksdb/db.h ]]; then
    in_conda=1
    build=()
fi
core=(openssl curl iproute2 procps strace)
testing=(
    "${core[@]}" zsh fish zookeeper
    etcd-server etcd-client e2fsprogs xfsprogs btrfs-progs prometheus lintian nftables socat
    valgrind chromium debootstrap nginx haproxy
)
linters=(clang{,-format,-tidy}-22 libclang-rt-22-dev llvm-22 shellcheck checkstyle)

case "${1:-}" in
    "") wanted=("${build[@]}") ;;
    --core) wanted=("${build[@]}" "${core[@]}") ;;
    --test) wanted=("${build[@]}" "${testing[@]}") ;;
    --lint) wanted=("${build[@]}" "${testing[@]}" "${linters[@]}") ;;
    --clang) wanted=(clang-22) ;;
    --arm64) wanted=("${build[@]}" clang-22 qemu-user) ;;
    --java) wanted=() ;;
    --etcd) wanted=(etcd-client) ;;
    --runtime) wanted=("${runtime[@]}") ;;
    *)
        echo "usage: $0 [--core | --test | --lint | --clang | --arm64 | --java | --etcd | --runtime]" >&2
        exit 2
        ;;
esac

case "${1:-}" in
    --core | --test | --lint) "$(dirname "$0")/../tests/tools/python_environment.sh" ;;
esac

needs_maven=0
if [[ ${1-} =~ ^--(java|test|lint)$ && ! $(mvn --version 2>/dev/null) =~ Maven\ (3\.[1-9][0-9]|[4-9])\. ]]; then
    needs_maven=1
    wanted+=(ca-certificates)
fi
missing=()
for package in "${wanted[@]}"; do
    if [[ $(dpkg-query -W -f '${db:Status-Abbrev}' "$package" 2>/dev/null) != "ii " ]]; then
        missing+=("$package")
    fi
done
if ((${#missing[@]} == 0 && !needs_maven)); then
    exit 0
fi

if [[ $system != debian\ 1[23] ]]; then
    if [[ ${1-} == --java ]]; then
        echo "install-deps: install Maven 3.10 yourself, and run: mvn -f client/java install" >&2
        exit 1
    elif [[ ${1-} == --etcd ]]; then
        echo "install-deps: install etcdctl from your system's packages." >&2
        exit 1
    elif ((in_conda)) && [[ ${1-} == --core || ${1-} == --test || ${1-} == --lint ]]; then
        echo "install-deps: tests skip or fail without the equivalents of these Debian packages: ${missing[*]}" >&2
        ((!needs_maven)) || echo "install-deps: the tests of Java need Maven 3.10" >&2
        exit 0
    elif [[ ${KVORUM_USE_APT-} != 1 ]]; then
        cat >&2 <<'TEXT'
install-deps: system packages are supported on Debian 12 and 13 only. On this system, install
micromamba, mamba or conda, and put deploy/conda.sh before your command. For example:

    deploy/conda.sh deploy/quickstart.sh

On a system that is derived from Debian, KVORUM_USE_APT=1 tries Debian's package names.
TEXT
        exit 1
    fi
fi
sudo=()
if ((EUID != 0)); then
    if ! command -v sudo >/dev/null; then
        ((${#missing[@]} == 0)) || echo "not root, and there is no sudo: run 'apt-get install ${missing[*]}' as root first" >&2
        ((!needs_maven)) || echo "not root, and there is no sudo: run deploy/install-maven.sh as root first" >&2
        exit 1
    fi
    sudo=(sudo)
fi
install_maven=("${sudo[@]}" "$(dirname "$0")/install-maven.sh")
((${#missing[@]} > 0)) || exec "${install_maven[@]}"
echo "installing ${#missing[@]} packages: ${missing[*]}" >&2
export DEBIAN_FRONTEND=noninteractive
apt=("${sudo[@]}" "$(dirname "$0")/apt.sh" -qq)
"${apt[@]}" update
# Wait for a running upgrade here, because the policy below would keep it from restarting its services.
"${apt[@]}" check
# Debian's etcd-server would start a server of its own; only its binary is wanted.
policy=/usr/sbin/policy-rc.d
own_policy=0
if [[ ! -e $policy ]]; then
    printf '#!/bin/sh\nexit 101\n' | "${sudo[@]}" tee "$policy" >/dev/null
    "${sudo[@]}" chmod +x "$policy"
    own_policy=1
fi
trap '((own_policy)) && "${sudo[@]}" rm -f "$policy"' EXIT
"${apt[@]}" install -y --no-install-recommends "${missing[@]}" >/dev/null
((!needs_maven)) || "${install_maven[@]}"
