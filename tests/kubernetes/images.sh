#!/usr/bin/env bash
# Builds the images that run.py needs with Podman, and prints their names.
# Usage: images.sh BIN_DIR
# KVORUM_BUILD_FLAGS passes flags to `podman build`.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
if (($# != 1)); then
    sed -n '2,4s/^# //p' "$0" >&2
    exit 2
fi
read -ra flags <<<"${KVORUM_BUILD_FLAGS-}"
context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT

# Builds the substitute for Apache's image. Like Strimzi's image, it has Strimzi's config provider among Kafka's jars.
build_kafka() {
    cp -r "$root/tests/deploy/kafka_image/." "$context"
    cp -r "$(dirname "$("$root/deploy/kafka/fetch.sh" "$(<"$root/deploy/kafka/newest-version")")")" "$context/kafka"
    mvn --batch-mode --quiet --file "$root/tests/kubernetes/provider.xml" "-DoutputDirectory=$context/kafka/libs" \
        "-DmarkersDirectory=$context" -DexcludeGroupIds=org.slf4j \
        org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
    podman build "${flags[@]}" --tag localhost/kafka:test "$context"
}

{
    "$root/deploy/image.sh" "$1" localhost/kvorum:test --tag localhost/kvorum:next
    podman build "${flags[@]}" --tag localhost/visits:test --file "$root/deploy/example-service/Dockerfile" "$root"
    podman build "${flags[@]}" --tag localhost/kvorum-example-broker:test \
        --file "$root/deploy/example-go-broker/Dockerfile" "$root"
    build_kafka
    podman build "${flags[@]}" --tag localhost/kafka-with-kvorum:test --build-arg BASE_IMAGE=localhost/kafka:test \
        --build-arg KVORUM_IMAGE=localhost/kvorum:test "$root/deploy/layer"
} >&2
printf '%s\n' localhost/kvorum:{test,next} localhost/{visits,kvorum-example-broker,kafka,kafka-with-kvorum}:test
