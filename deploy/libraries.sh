#!/usr/bin/env bash
# Builds the Python client's wheel and source archive, and the jars of the Java client and the Pulsar provider.
# Needs PyPI and Maven Central. MAVEN_ARGS has further arguments for Maven.
# Usage: deploy/libraries.sh DIR
set -euo pipefail
if [[ $# != 1 || $1 == -* ]]; then
    sed -n '2,4s/^# \{0,1\}//p' "$0" >&2
    exit 2
fi
out=$(realpath -m "$1")
cd "$(dirname "$0")/.."
version=$(sed -n 's/^project(kvorum VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$out"

python3 -m venv "$work/venv"
"$work/venv/bin/pip" install --quiet build
"$work/venv/bin/python" -m build --outdir "$out" client/python

read -ra arguments <<<"${MAVEN_ARGS-}"
maven=(env -u MAVEN_ARGS mvn --batch-mode --quiet --global-settings client/java/pulsar/central-only.xml
    -Doutput="$work/java" "${arguments[@]}")
"${maven[@]}" --file client/java --activate-profiles release install
"${maven[@]}" --file client/java/pulsar package
cp "$work/java/kvorum-client-$version"*.jar "$out"
cp client/java/pom.xml "$out/kvorum-client-$version.pom"
cp "$work/java/pulsar/kvorum-pulsar.jar" "$out/kvorum-pulsar-$version.jar"
