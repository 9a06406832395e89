#!/usr/bin/env bash
# Fetches Apache Kafka's jars with Maven into build/kafka/VERSION/libs, writes wrappers for Kafka's
# tools into build/kafka/VERSION/bin, and prints the path of that bin directory.
# Usage: fetch.sh [VERSION]
# Without VERSION it uses the installation in KAFKA_HOME if that is set, and otherwise fetches the
# newest supported release. Repeated and concurrent calls are safe.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
newest=$(<"$here/newest-version")
tools=org.apache.kafka.tools

# Each entry lists the main classes of a tool, because Kafka moves them between releases.
declare -A main_classes=(
    [kafka-acls]="$tools.AclCommand"
    [kafka-cluster]="$tools.ClusterTool"
    [kafka-configs]="$tools.ConfigCommand kafka.admin.ConfigCommand"
    [kafka-console-consumer]="$tools.consumer.ConsoleConsumer"
    [kafka-console-producer]="$tools.ConsoleProducer"
    [kafka-consumer-groups]="$tools.consumer.group.ConsumerGroupCommand"
    [kafka-dump-log]="$tools.DumpLogSegments kafka.tools.DumpLogSegments"
    [kafka-features]="$tools.FeatureCommand"
    [kafka-get-offsets]="$tools.GetOffsetShell"
    [kafka-leader-election]="$tools.LeaderElectionCommand"
    [kafka-metadata-quorum]="$tools.MetadataQuorumCommand"
    [kafka-producer-perf-test]="$tools.ProducerPerformance"
    [kafka-reassign-partitions]="$tools.reassign.ReassignPartitionsCommand"
    [kafka-server-start]="kafka.Kafka"
    [kafka-storage]="$tools.StorageTool kafka.tools.StorageTool"
    [kafka-topics]="$tools.TopicCommand"
    [kafka-verifiable-consumer]="$tools.VerifiableConsumer"
    [kafka-verifiable-producer]="$tools.VerifiableProducer"
)

fail() {
    echo "fetch.sh: $*" >&2
    exit 1
}

# The directory libs appears only when it is complete.
download() {
    command -v mvn >/dev/null || fail "Maven is not installed. Install Maven 3.10, or set KAFKA_HOME."
    echo "Fetching Kafka $version with Maven ..." >&2
    rm -rf "$home/libs.partial"
    if ! mvn --batch-mode --quiet --file "$here/pom.xml" "-Dkafka.version=$version" \
        "-DoutputDirectory=$home/libs.partial" "-DmarkersDirectory=$home/libs.partial" \
        org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies >&2; then
        rm -rf "$home"
        fail "Maven could not fetch Kafka $version. Check the version and the network, or set KAFKA_HOME."
    fi
    mv "$home/libs.partial" "$home/libs"
}

# Replaces the file $1 with the standard input atomically, because a tool may be running.
install_file() {
    cat >"$1.partial"
    chmod "$2" "$1.partial"
    mv "$1.partial" "$1"
}

write_wrappers() {
    mkdir -p "$home/bin"
    install_file "$home/log4j2.properties" 644 <"$here/log4j2.properties"
    install_file "$home/bin/kafka-run-class" 755 <"$here/kafka-run-class"
    local tool class level
    for tool in "${!main_classes[@]}"; do
        # A jar stores the names of its files uncompressed.
        for class in ${main_classes[$tool]}; do
            grep -qsF "${class//.//}.class" "$home"/libs/kafka{-tools,_}*.jar && break
        done
        level=WARN
        [[ $tool != kafka-server-start ]] || level=INFO
        install_file "$home/bin/$tool" 755 <<EOF
#!/bin/sh
export KAFKA_LOG_LEVEL="\${KAFKA_LOG_LEVEL:-$level}"
exec "\$(dirname "\$(readlink -f "\$0")")/kafka-run-class" $class "\$@"
EOF
    done
}

version=${1:-$newest}
if (($# > 1)) || [[ ! $version =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]]; then
    echo "usage: $0 [VERSION]    for example: $0 $newest" >&2
    exit 2
fi
if (($# == 0)) && [[ -n ${KAFKA_HOME:-} ]]; then
    compgen -G "$KAFKA_HOME/libs/kafka_2.13-4.*.jar" >/dev/null ||
        fail "KAFKA_HOME ($KAFKA_HOME) has no libs/kafka_2.13-4.*.jar. Point it to Kafka 4.x, or unset it."
    version=installed
fi
top=$(cd "$here/../.." && pwd)/build/kafka
home=$top/$version
mkdir -p "$top"

# One lock covers all versions, because Maven's local repository is not safe for concurrent writers.
exec 9>"$top/lock"
flock 9
mkdir -p "$home"
if [[ $version == installed ]]; then
    ln -sfn "$(cd "$KAFKA_HOME/libs" && pwd)" "$home/libs"
    rm -f "$home/checksum"
elif [[ ! -d $home/libs ]]; then
    download
fi
checksum=$(cat "$here/fetch.sh" "$here/kafka-run-class" "$here/log4j2.properties" | cksum)
if [[ $(cat "$home/checksum" 2>/dev/null) != "$checksum" ]]; then
    write_wrappers
    echo "$checksum" >"$home/checksum"
fi
echo "$home/bin"
