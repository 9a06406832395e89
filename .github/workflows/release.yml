# Tests a tag, builds its artifacts, publishes them as a GitHub release, and tags the Go module.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  build:
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: debian:13 # the runner mounts its Docker socket, which builds the images
    steps:
      - name: Install git and Docker's client
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git docker-cli docker-buildx file
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          ref: ${{ github.ref }} # keeps the tag's annotation, which has the release notes
      - uses: ./.github/actions/toolchains
      - run: deploy/release.sh build/artifacts
      - uses: actions/upload-artifact@v7
        with:
          name: kvorum-${{ github.ref_name }}
          path: build/artifacts
          if-no-files-found: error

  # This is a separate job, so that the build's dependencies never get a token that can write.
  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: kvorum-${{ github.ref_name }}
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --title "Kvorum ${GITHUB_REF_NAME#v}" --notes-file README.md ./*

  # The push changes nothing if the tag of deploy/release.sh was already pushed, and fails if that tag is at another commit.
  tag-go-module:
    needs: publish
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
      - run: git push origin "HEAD:refs/tags/client/go/$GITHUB_REF_NAME"
