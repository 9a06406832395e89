# shellcheck shell=bash
# Enters client/go, or skips the test (77) if Go is too old for it.
go_minor=$(go version 2>/dev/null | sed -nE 's/.* go1\.([0-9]+).*/\1/p') || true
if ((${go_minor:-0} < 27)); then
    echo "skipped: the Go client needs Go 1.27 or later"
    exit 77
fi
cd "$(dirname "${BASH_SOURCE[0]}")/../../client/go" || exit
export GOFLAGS="-buildvcs=false -trimpath" # lets all checkouts share Go's build cache
