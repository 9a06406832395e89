#!/usr/bin/env bash
# Builds the release artifacts: the archive, Debian packages, the image, the Python and Java libraries,
# checksums, and release notes with the user-visible changes and the steps to upgrade and roll back.
#   1. Set the version in CMakeLists.txt, client/java/{,pulsar/}pom.xml and deploy/helm/kvorum/Chart.yaml.
#   2. git tag -a v0.7.0 --cleanup=whitespace -F FILE    FILE lists the changes, in Markdown
#   3. deploy/release.sh [--without-image] [DIR]      at that tag; default: build/release-0.7.0
#   4. git push origin v0.7.0 client/go/v0.7.0        step 3 creates the second tag, for the Go module
set -euo pipefail
caller_dir=$PWD
cd "$(dirname "$0")/.."
root=$PWD

fail() {
    echo "release: $*" >&2
    exit 1
}

with_image=1
if [[ ${1-} == --without-image ]]; then
    with_image=0
    shift
fi
[[ ${1-} != -* ]] || {
    sed -n '2,7s/^# \{0,1\}//p' "$0" >&2
    exit 2
}

version=$(sed -n 's/^project(kvorum VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
tag=v$version
[[ $(git cat-file -t "$tag" 2>/dev/null) == tag ]] ||
    fail "CMakeLists.txt says version $version, and there is no annotated tag $tag: git tag -a $tag"
[[ $(git rev-parse "$tag^{commit}") == "$(git rev-parse HEAD)" ]] ||
    fail "this is not a checkout of $tag: git switch --detach $tag"
[[ -z $(git status --porcelain) ]] || fail "files differ from $tag: git status"
# Go finds the versions of a module in a subfolder only by tags that begin with that folder.
go_tag=client/go/$tag
go_commit=$(git rev-parse --quiet --verify "refs/tags/$go_tag^{commit}" || true)
[[ -z $go_commit || $go_commit == "$(git rev-parse HEAD)" ]] ||
    fail "$go_tag is not at the commit of $tag. If it was never pushed, run: git tag -d $go_tag"
engine=podman
command -v podman >/dev/null || engine=docker
((!with_image)) || "$engine" info >/dev/null 2>&1 ||
    fail "neither podman nor docker works here; --without-image makes the rest"
out=$(cd "$caller_dir" && realpath -m "${1:-$root/build/release-$version}")
[[ ! -e $out || -z $(ls -A "$out") ]] || fail "$out is not empty"

# Fail before the first build if the second one lacks its environment.
deploy/conda.sh true
deploy/packages.sh "$out"
archive=$(deploy/archive.sh "$out")
deploy/libraries.sh "$out"

image=kvorum-$version-image.tar.gz
kafka_image=kvorum-kafka-$version-image.tar.gz
if ((with_image)); then
    # Use the full name, because podman saves a short one as localhost/kvorum, which Docker does not
    # find as kvorum.
    deploy/image.sh build/conda/bin "docker.io/library/kvorum:$version"
    "$engine" save "docker.io/library/kvorum:$version" | gzip >"$out/$image"
    deploy/image.sh build/conda/bin "docker.io/library/kvorum-kafka:$version" --target kafka
    "$engine" save "docker.io/library/kvorum-kafka:$version" | gzip >"$out/$kafka_image"
fi

page() {
    local system
    system=$(sed -n 's/^PRETTY_NAME="\(.*\)"$/\1/p' /etc/os-release)
    echo "# Kvorum $version"
    echo
    git tag --list --format='%(contents:subject)%0a%0a%(contents:body)' "$tag"
    echo "## What to download"
    echo
    echo "| file | what it is |"
    echo "|---|---|"
    echo "| \`${archive##*/}\` | the programs and their libraries for any $(uname -m) Linux with glibc 2.34 or later, systemd units, manifests for Kubernetes, alerts for Prometheus and a dashboard for Grafana |"
    echo "| \`kvorum_${version}_*.deb\`, \`kvorum-client_…\`, \`kvorum-dev_…\` | for $system: the controller, \`kvorumctl\`, the C++ client library. They use Debian's gRPC, which has known denial-of-service vulnerabilities; see \`SECURITY.md\` |"
    echo "| \`kvorum-$version-py3-none-any.whl\`, \`kvorum-$version.tar.gz\` | the Python client, as a wheel and as a source archive: \`pip install FILE\` |"
    echo "| \`kvorum-client-$version*.jar\`, \`kvorum-client-$version.pom\` | the Java client, with its sources and documentation: \`mvn install:install-file -Dfile=JAR -DpomFile=POM\` |"
    echo "| \`kvorum-pulsar-$version.jar\` | the provider for Apache Pulsar |"
    ((!with_image)) || echo "| \`$image\` | the image \`kvorum:$version\`: \`gunzip -k $image && docker load -i ${image%.gz}\` |"
    ((!with_image)) || echo "| \`$kafka_image\` | the image \`kvorum-kafka:$version\`, which replaces Kafka's image for controllers |"
    echo "| \`SHA256SUMS\` | \`sha256sum --check --ignore-missing SHA256SUMS\` |"
    echo
    # The page's relative links do not resolve here, so keep only their text.
    sed -E 's/^#/##/; s/\[([^]]*)\]\([^)]*\)/\1/g' docs/operations/upgrade.md
}
page >"$out"/README.md
(cd "$out" && sha256sum -- *.deb *.tar.gz *.whl *.jar *.pom README.md >SHA256SUMS)
[[ -n $go_commit ]] || git tag --no-sign "$go_tag"
echo
echo "$out:"
(cd "$out" && du -h -- *)
echo "Publish both tags: git push origin $tag $go_tag"
