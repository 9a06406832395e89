#!/usr/bin/env bash
# Runs the tests under AddressSanitizer with UndefinedBehaviorSanitizer, then under ThreadSanitizer. A
# report fails the run, also that of a controller whose death its test would not notice. Builds what the
# tests need, JOBS compilers at a time (2). Names of presets choose, and what follows `--` goes to
# ctest: tests/sanitizers.sh tsan -- -L unit
# The clusters in tests/etcd run three etcd loops on any machine, so their tests cover what the loops share.
# TARGETS limits the build to those CMake targets, for a run of only some tests.
set -euo pipefail
cd "$(dirname "$0")/.."

presets=()
while (($#)) && [[ $1 != -- ]]; do
  presets+=("$1")
  shift
done
if (($#)); then shift; fi  # the --
if ((${#presets[@]} == 0)); then presets=(asan tsan); fi

deploy/install-deps.sh --lint # for Clang's sanitizer runtimes
# A full run includes the simulator, which is too slow without optimization.
[[ -n ${TARGETS-} ]] || export KVORUM_OPTIMIZE_CORE=ON
read -ra targets <<<"${TARGETS:-tested}"
reports=$(mktemp -d)
chmod 1733 "$reports"  # some controllers run as another user
trap 'rm -rf "$reports"' EXIT
failed=()
for preset in "${presets[@]}"; do
  cmake --preset "$preset" >/dev/null
  cmake --build --preset "$preset" --parallel "${JOBS:-2}" --target "${targets[@]}"
  # Left out: a program of strangers, built without sanitizers; a second's limit for a failover.
  leave_out='install_consumer_test|failover_time_test'
  labels='slow|lint'
  unset GTEST_FILTER
  if [[ $preset == tsan ]]; then
    labels+='|sim'  # a simulated cluster is one thread
    # Starts threads in a fork of a process that has some, which this sanitizer does not survive.
    export GTEST_FILTER=-FullDiskTest.AStartEndsWithASentenceIfThereIsNoRoom
  fi
  log="log_path=$reports/$preset"
  # Tests that set a wall clock load it before the sanitizer, which does no harm: it has no malloc.
  # Clang's allocator would read that clock to time its releases of memory, which deadlocks in dlsym.
  asan_options=verify_asan_link_order=0:allocator_release_to_os_interval_ms=-1
  ASAN_OPTIONS=$log:$asan_options UBSAN_OPTIONS=$log:print_stacktrace=1 TSAN_OPTIONS=$log \
    tests/tools/run_ctest.py --preset "$preset" --label-exclude "$labels" --exclude-regex "$leave_out" \
      --parallel 2 "$@" ||
    failed+=("tests under $preset")
  if compgen -G "$reports/$preset.*" >/dev/null; then
    cat "$reports/$preset".*
    failed+=("reports of $preset")
  fi
done
if ((${#failed[@]})); then
  printf 'failed: %s\n' "${failed[@]}"
  exit 1
fi
