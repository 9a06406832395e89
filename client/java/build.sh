#!/usr/bin/env bash
# Builds the Java client with Maven from Debian's packages alone (deploy/install-deps.sh --java).
# Usage: client/java/build.sh [OUTPUT_DIR [MAVEN_ARGUMENT...]]     default: build/java
# OUTPUT_DIR gets the jar, a Maven repository that has it, and `classpath` for java -cp.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
output=$(realpath -m -- "${1:-$here/../../build/java}")
if [[ ${1-} == -* ]]; then
    echo "usage: $0 [OUTPUT_DIR [MAVEN_ARGUMENT...]]" >&2
    exit 2
fi
if ! command -v mvn >/dev/null || ! command -v grpc_java_plugin >/dev/null; then
    echo "Maven or gRPC for Java is missing: deploy/install-deps.sh --java installs them" >&2
    exit 1
fi

# For a process this short, the optimising compiler and a concurrent collector cost more than they save.
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS-}"
cd "$here"
grpc=1.41.3 protobuf=3.21.12 vavr=0.10.3
# Each Debian release has one version of a plugin, and aliases with lower numbers.
plugins=()
for name in antrun compiler install jar resources surefire; do
    versions=(/usr/share/maven-repo/org/apache/maven/plugins/maven-"$name"-plugin/[0-9]*)
    plugins+=("-D$name.plugin.version=$(printf '%s\n' "${versions[@]##*/}" | sort -V | tail -1)")
done
# Debian's runtime rejects the code of a newer protoc, which may come first on the PATH.
mvn --batch-mode --quiet --settings "$here/debian-settings.xml" -Doutput="$output" \
    -Dmaven.repo.local="$output/repository" -Dgrpc.version=$grpc -Dprotobuf.version=$protobuf \
    -Dvavr.version=$vavr -Dgrpc.transport=grpc-netty -Dnetty.prefix= -Dprotoc=/usr/bin/protoc \
    "${plugins[@]}" "${@:2}" install
# Maven installs pom.xml unchanged, but projects that use this repository need Debian's versions.
sed -i -e "s|<grpc.version>[^<]*|<grpc.version>$grpc|" \
    -e "s|<protobuf.version>[^<]*|<protobuf.version>$protobuf|" \
    -e "s|<vavr.version>[^<]*|<vavr.version>$vavr|" \
    -e "s|<grpc.transport>[^<]*|<grpc.transport>grpc-netty|" \
    "$output"/repository/kvorum/kvorum-client/*/*.pom
