#!/usr/bin/env bash
# Installs Maven into /opt, and links /usr/local/bin/mvn to it, because Debian's Maven is too old. Needs root.
set -euo pipefail

version=3.10.3
sha256=b1700e1b386c37af31b844749c33b478b7074646af6bd7f399eede47538176a1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

echo "installing Maven $version into /opt" >&2
/usr/lib/apt/apt-helper -qq download-file \
    "https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/$version/apache-maven-$version-bin.tar.gz" \
    "$work/maven.tar.gz" "SHA256:$sha256"
tar -xzf "$work/maven.tar.gz" --no-same-owner -C /opt
ln -sf "/opt/apache-maven-$version/bin/mvn" /usr/local/bin
