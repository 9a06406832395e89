#!/usr/bin/env bash
# Builds for arm64, and runs the storage tests and a mixed quorum under qemu-user.
# Usage: tests/arm64/run.sh NATIVE_BIN_DIR
set -euo pipefail
if [[ ! -x ${1-}/kvorumctl ]]; then
    sed -n '2,3s/^# \{0,1\}//p' "$0" >&2
    exit 2
fi
native=$(realpath "$1")
cd "$(dirname "$0")/../.."

tests/arm64/build.sh
# qemu's default processor has pointer authentication, which is slow to emulate.
export QEMU_LD_PREFIX=$PWD/build/arm64-sysroot QEMU_CPU=neoverse-n1
tests/arm64/mixed_quorum_test.py "$native" build/arm64/bin
# Death tests execute argv[0] again, so it must start the emulator too.
cat >build/arm64/bin/storage_test.sh <<'SCRIPT'
#!/bin/sh
exec qemu-aarch64 -0 "$0" "${0%.sh}" "$@"
SCRIPT
chmod +x build/arm64/bin/storage_test.sh
# The excluded test starts threads in a fork of a process that has threads, which crashes qemu.
build/arm64/bin/storage_test.sh --gtest_filter=-FullDiskTest.AStartEndsWithASentenceIfThereIsNoRoom
