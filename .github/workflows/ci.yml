# Unit tests for each pull request, .ci/run on main, and the parts of tests/nightly.sh on a schedule.
name: CI

on:
  pull_request:
  push:
    branches: [main]
  workflow_call: # release.yml tests a tag
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    if: github.event_name == 'pull_request' || github.event_name == 'push'
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: debian:13
      options: --privileged --init # the tests create namespaces and mount file systems
    env:
      CCACHE_DIR: /root/.cache/ccache
      CCACHE_MAXSIZE: 2G
      KVORUM_WERROR: 'ON'
    steps:
      - name: Install git
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
      - uses: actions/cache@v4
        with:
          path: |
            /root/.cache/ccache
            ~/.cache/kvorum
            ~/.cache/go-build
            ~/.cache/staticcheck
          key: test-${{ github.sha }}
          restore-keys: test-
      - name: Unit tests
        if: github.event_name == 'pull_request'
        run: tests/run.sh --label-regex unit --no-tests=error
      - name: Linters
        if: github.event_name == 'pull_request'
        run: |
          deploy/install-deps.sh --lint
          tests/tools/lint.py --build build/quick
      - name: All tests, linters and the README
        if: github.event_name == 'push'
        run: .ci/run
      - name: The optimized build, before a release
        if: github.ref_type == 'tag'
        run: tests/nightly.sh optimized

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        part: [optimized, asan, tsan, slow, kafka, kafka-versions, kafka-suite, upgrade, unsigned-char, mutants, fuzz, conda]
    container:
      image: debian:13
      options: --privileged --init
    steps:
      - name: Install git
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade part builds an earlier release
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.part == 'conda' || matrix.part == 'slow'
        with:
          init-shell: none
      # This container has no container engine, so the tests that need one are reported as skipped.
      - run: CI=false tests/nightly.sh ${{ matrix.part }}

  # The parts debian-12 and debian-13 start their own container, so they run on the host.
  readme:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        release: [bookworm, trixie]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: |
          sudo git config --global --add safe.directory '*'
          sudo DEBIAN_RELEASE=${{ matrix.release }} tests/tools/plain_debian.sh
