# Runs the README's commands on arm64 machines, and a quorum of both architectures under an emulator.
name: arm64

on:
  schedule:
    - cron: '47 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  debian:
    strategy:
      fail-fast: false
      matrix:
        include:
          - runner: ubuntu-24.04-arm
            command: deploy/quickstart.sh --once && tests/run.sh --no-tests=error
          - runner: ubuntu-latest
            command: tests/nightly.sh arm64
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 150
    container:
      image: debian:13
      options: --privileged --init # the tests create namespaces and mount file systems
    steps:
      - name: Install git
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
      - uses: ./.github/actions/toolchains
      - run: ${{ matrix.command }}

  # Docker on an arm64 Mac builds the same image, with conda-forge's libraries.
  compose:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 150
    env:
      COMPOSE_FILE: deploy/compose.yaml
    steps:
      - uses: actions/checkout@v7
      - run: docker compose up -d --build
      - run: docker compose run --rm admin cluster init --if-needed --cluster-id compose
      - run: docker compose run --rm admin --timeout 2m status --wait=healthy
      - run: until docker compose run --rm --no-deps admin topic create greetings -r 3 --if-not-exists --wait applied; do sleep 1; done
        timeout-minutes: 5
      - run: echo hello | docker compose exec -T broker-1 broker produce greetings
      - run: docker compose exec -T broker-1 broker consume greetings | grep -x hello
