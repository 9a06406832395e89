#!/usr/bin/env bash
# Writes the files that the layer adds to a Kafka image. The Dockerfile runs it inside that image.
# Usage: install.sh ROOT HOME LINKS [KAFKA_BIN]
#   ROOT        receives the files, under their absolute paths
#   HOME        has bin/kvorumd, bin/kvorumctl and java/ResolveProviders.class under ROOT
#   LINKS       a folder on the image's PATH
#   KAFKA_BIN   has Kafka's start script; by default, the usual folders are searched
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$1 home=$2 links=$3
folders=(${KAFKA_HOME:+"$KAFKA_HOME/bin"} /opt/kafka/bin /opt/bitnami/kafka/bin /usr/bin)
[[ -z ${4-} ]] || folders=("$4")

fail() {
    echo "install.sh: $*" >&2
    exit 1
}

# Creates a folder under ROOT. It keeps the image's owners and modes, because copying ROOT would replace them.
mirror() {
    [[ $1 != / ]] || return 0
    mirror "$(dirname "$1")"
    mkdir -p "$root$1"
    if [[ -d $1 ]]; then
        chown "$(stat -c %u:%g "$1")" "$root$1"
        chmod "$(stat -c %a "$1")" "$root$1"
    fi
}

start=""
for folder in "${folders[@]}"; do
    for name in kafka-server-start.sh kafka-server-start; do
        [[ -n $start || ! -e $folder/$name ]] || start=$(readlink -f "$folder/$name")
    done
done
[[ -n $start ]] || fail "there is no kafka-server-start in ${folders[*]}. Name its folder with --build-arg KAFKA_BIN=FOLDER."
folder=$(dirname "$start") name=${start##*/}
[[ ! -e $folder/java-$name ]] || fail "the base image already has the layer. Build on Kafka's own image."

mirror "$folder"
mirror "$home"
mirror "$links"
cp -p "$start" "$root$folder/java-$name"
install -m 755 "$here/kafka-server-start" "$root$start"
install -m 755 "$here/kvorum-java-providers" "$root$home/bin/"
ln -s "$folder/${name/server-start/run-class}" "$root$home/kafka-run-class"
# Strimzi's liveness probe looks for "java" in /proc/PID/exe. The folder is beside bin, because the run path is relative.
mkdir "$root$home/instead-of-java"
mv "$root$home/bin/kvorumd" "$root$home/instead-of-java/"
ln -s ../instead-of-java/kvorumd "$root$home/bin/kvorumd"
for program in kvorumd kvorumctl kvorum-java-providers; do
    ln -s "$home/bin/$program" "$root$links/$program"
done
