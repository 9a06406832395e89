# Each job runs one part of .ci/run, for pull requests and on main, or one part of tests/nightly.sh, on a schedule.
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
    strategy:
      fail-fast: false
      matrix:
        part: >-
          ${{ fromJSON(github.event_name == 'pull_request' && '["tests", "lint"]'
          || github.ref_type == 'tag' && '["all-tests", "lint", "readme", "optimized"]'
          || '["all-tests", "lint", "readme"]') }}
    container:
      image: debian:13
      options: --privileged --init # the tests create namespaces and mount file systems
    env:
      CCACHE_DIR: /root/.cache/ccache
      CCACHE_MAXSIZE: 2G
    steps:
      - name: Install git
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
      - uses: ./.github/actions/toolchains
      - uses: actions/cache@v6
        with:
          path: |
            /root/.cache/ccache
            ~/.cache/kvorum
            ~/.cache/go-build
            ~/.cache/staticcheck
          # Pull requests start from the cache that the part `all-tests` has saved on main.
          key: ${{ matrix.part }}-${{ github.sha }}
          restore-keys: |
            ${{ matrix.part }}-
            all-tests-
      - run: .ci/run ${{ matrix.part }}

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        part: [optimized, asan, tsan, slow, kafka, kafka-versions, kafka-suite, etcd, neighbours, pulsar, upgrade,
          unsigned-char, mutants, fuzz, seeds, conda]
    container:
      image: debian:13
      options: --privileged --init
    steps:
      - name: Install git
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade part builds an earlier release
      - uses: ./.github/actions/toolchains
      # Two parts have tests that need a container engine, which this container lacks.
      - run: tests/nightly.sh ${{ matrix.part }} ${{ contains(fromJSON('["slow", "conda"]'), matrix.part) && '--allow-skips' || '' }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: nightly-${{ matrix.part }}
          path: |
            build/nightly/logs
            build/costliest.json
            build/fuzz/found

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
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: |
          sudo git config --global --add safe.directory '*'
          sudo env "PATH=$PATH" DEBIAN_RELEASE=${{ matrix.release }} tests/tools/plain_debian.sh
