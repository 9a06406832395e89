# Tests a tag, builds its artifacts, publishes them as a GitHub release and in its registry, and tags the Go module.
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

  push-images-and-chart:
    needs: publish
    runs-on: ubuntu-latest # it has skopeo and helm
    timeout-minutes: 20
    permissions:
      contents: read
      packages: write
    env:
      TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: kvorum-${{ github.ref_name }}
          path: build/artifacts
      - run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          deploy/publish.sh build/artifacts "ghcr.io/$GITHUB_REPOSITORY"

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
