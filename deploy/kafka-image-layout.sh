#!/bin/sh
# Creates the folders and script names of Apache's and Confluent's Kafka images. The Dockerfile runs it as root.
set -eu
entrypoint=/usr/local/bin/kafka-entrypoint.sh

install -d /etc/kafka/docker /etc/kafka/secrets /etc/confluent/docker /opt/kafka/bin /mnt/shared/config /var/lib/kafka
# A new volume gets these permissions, and the container can run under any user id.
install -d -o 1000 -g 1000 -m 1777 /var/lib/kafka/data /opt/kafka/config

ln -sf "$entrypoint" /etc/kafka/docker/run
ln -sf "$entrypoint" /etc/confluent/docker/run
for tool in kafka-server-start kafka-storage; do
    for link in "/usr/bin/$tool" "/usr/bin/$tool.sh" "/opt/kafka/bin/$tool.sh"; do
        ln -sf "$entrypoint" "$link"
    done
done
