#!/usr/bin/env bash
# Runs a test that needs the Go client, or skips it. Paths must be absolute.
# Usage: with_go.sh COMMAND [ARGUMENT ...]
set -euo pipefail
# shellcheck source=tests/go/environment.sh
source "$(dirname "$0")/environment.sh"
GORACE=halt_on_error=1 exec "$@"
