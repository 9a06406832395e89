# Sourced by the scripts that report how long their phases take.
# shellcheck shell=bash

# Usage: phase NAME COMMAND...
phase() {
    local start=$SECONDS status=0
    "${@:2}" || status=$?
    echo "== $1: $((SECONDS - start)) s$( ((status == 0)) || echo ", failed")"
    return "$status"
}
