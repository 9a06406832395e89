#!/usr/bin/env bash
# Runs the tests that take too long for CI. --help lists the parts, and tools/nightly_steps.py defines them.
exec python3 "$(dirname "$0")/tools/nightly.py" "$@"
