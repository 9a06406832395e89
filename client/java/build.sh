#!/usr/bin/env bash
# Builds the Java client with Maven, but does not install it in the user's repository. Needs Maven Central.
# Usage: client/java/build.sh [OUTPUT_DIR [MAVEN_ARGUMENT...]]     default: build/java
# OUTPUT_DIR gets the jar, a Maven repository in `m2` that has it, and `classpath` for java -cp.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
output=$(realpath -m -- "${1:-$here/../../build/java}")
if [[ ${1-} == -* ]]; then
    echo "usage: $0 [OUTPUT_DIR [MAVEN_ARGUMENT...]]" >&2
    exit 2
fi
if ! command -v mvn >/dev/null; then
    echo "Maven is missing: deploy/install-deps.sh --java installs it" >&2
    exit 1
fi

# For a process this short, the optimising compiler and a concurrent collector cost more than they save.
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS-}"
cd "$here"
exec mvn --batch-mode --quiet -Doutput="$output" -Dmaven.repo.local="$output/m2" "${@:2}" install
