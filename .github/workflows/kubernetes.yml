# The chart, the image layer and their runbooks on kind. See tests/kubernetes/README.md.
name: Kubernetes

on:
  pull_request:
    paths:
      - client/go/example/broker/**
      - deploy/container-entrypoint.sh
      - deploy/example-brokers/**
      - deploy/example-go-broker/**
      - deploy/example-service/**
      - deploy/helm/**
      - deploy/layer/**
      - docs/kafka/kubernetes.md
      - docs/operations/kubernetes.md
      - tests/kubernetes/**
  schedule:
    - cron: '47 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: kubernetes-${{ github.ref }}
  cancel-in-progress: true

jobs:
  kind:
    runs-on: ubuntu-latest # it has Docker, Podman, kind and kubectl
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests build and install the last release
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: azure/setup-helm@v5
        with:
          version: v4.2.0
      - uses: actions/cache@v6
        with:
          path: ~/.cache/ccache
          key: kubernetes-${{ github.sha }}
          restore-keys: kubernetes-
      - run: deploy/conda.sh tests/nightly.sh kubernetes
