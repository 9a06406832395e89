#!/usr/bin/env bash
# Runs a command with the compiler and libraries of deploy/environment.yml.
#   deploy/conda.sh COMMAND [ARGUMENT …]     for example deploy/conda.sh deploy/quickstart.sh
# The environment is created in build/conda-environment, and again when that file changes. This needs
# micromamba, mamba or conda. Set KVORUM_CONDA_PREFIX to use an environment that you have created.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)

fail() {
    echo "conda.sh: $*" >&2
    exit 1
}

# Creates the environment in $prefix, unless it is complete and up to date.
create() {
    local wanted=$root/deploy/environment.yml installed=$prefix/kvorum-environment.yml manager packages
    [[ ! -e $installed || $(<"$installed") != "$(<"$wanted")" ]] || return 0
    # The shell hooks of these programs define a function and a variable, but need not change the PATH.
    manager=$(type -P micromamba || type -P mamba || type -P conda || echo "${MAMBA_EXE:-${CONDA_EXE-}}")
    [[ -n $manager ]] || fail "micromamba, mamba or conda is required, and none is on the PATH.
Install micromamba, which is a single program and needs no root:
https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html"
    echo "conda.sh: creating $prefix with $manager" >&2
    rm -rf "$prefix"
    # Name the packages, because some versions of `conda env create` treat the file's `nodefaults` as a real channel.
    mapfile -t packages < <(sed -n '/^dependencies:/,$s/^  - //p' "$wanted")
    "$manager" create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
        "${packages[@]/linux-64/$platform}" >&2
    cp "$wanted" "$installed"
}

if (($# == 0)) || [[ $1 == -* ]]; then
    sed -n '2,5s/^# \{0,1\}//p' "$0" >&2
    exit 2
fi
case $(uname -sm) in
    "Linux x86_64") platform=linux-64 ;;
    "Linux aarch64") platform=linux-aarch64 ;;
    *) fail "Kvorum builds on x86-64 and arm64 Linux, not on $(uname -sm). On macOS, use Docker Compose: see docs/operations/docker.md." ;;
esac
prefix=$(realpath -m "${KVORUM_CONDA_PREFIX:-$root/build/conda-environment}")
[[ $prefix != *[[:space:]]* ]] || fail "conda's compiler does not work in a path with a space: $prefix
Create deploy/environment.yml in another directory, and set KVORUM_CONDA_PREFIX to it."
[[ -n ${KVORUM_CONDA_PREFIX-} ]] || create
[[ -e $prefix/include/grpcpp/grpcpp.h ]] || fail "$prefix is not an environment of deploy/environment.yml."

# Activate it directly, because the `run` commands of the three programs treat output and signals differently.
if [[ ${CONDA_PREFIX-} != "$prefix" ]]; then
    export CONDA_PREFIX=$prefix PATH=$prefix/bin:$PATH
    set +eu
    for script in "$prefix"/etc/conda/activate.d/*.sh; do
        # shellcheck source=/dev/null
        source "$script" >&2
    done
fi
# conda-forge's Abseil lacks a symbol that its headers use without NDEBUG, so debug builds would not link.
[[ " ${CXXFLAGS-} " == *" -DNDEBUG "* ]] || export CXXFLAGS="${CXXFLAGS-} -DNDEBUG"
exec "$@"
