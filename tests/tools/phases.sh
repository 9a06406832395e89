# Sourced by the scripts that run tests.
# shellcheck shell=bash

export PATH=$PWD/build/python/bin:$PATH # see python_environment.sh

# Most tests wait for timeouts and for other processes, so two share each core. One more runs in the background.
test_slots() { echo $(($(nproc) < 4 ? 2 * $(nproc) + 1 : 9)); }

# Runs a command and reports how long it took.
# Usage: phase NAME COMMAND...
phase() {
    local start=$SECONDS status=0
    "${@:2}" || status=$?
    echo "== $1: $((SECONDS - start)) s$( ((status == 0)) || echo ", failed")"
    return "$status"
}

# Installs packages from conda-forge into build/, in a folder with the name of the first, and adds them to PATH.
add_from_conda() {
    local manager
    manager=$(type -P micromamba || type -P mamba || type -P conda) &&
        "$manager" create -y -q -p "$PWD/build/$1" -c conda-forge "$@" && export PATH=$PWD/build/$1/bin:$PATH
}

# Adds a Go program to PATH unless it is there, from conda-forge or else from its source.
# Usage: add_go_program NAME CONDA_PACKAGE GO_PACKAGE
add_go_program() {
    if ! type -P "$1" >/dev/null && ! add_from_conda "$2"; then
        GOBIN=$PWD/build/$1/bin go install "$3"
        export PATH=$PWD/build/$1/bin:$PATH
    fi
}

# Installs the two test tools that Debian does not package.
add_grpcurl_and_helm() {
    add_go_program grpcurl grpcurl github.com/fullstorydev/grpcurl/cmd/grpcurl@v1.9.3
    add_go_program helm kubernetes-helm helm.sh/helm/v4/cmd/helm@v4.2.4
}
