# A substitute for the official image apache/kafka, built from Kafka's jars, for tests without a registry. It has that
# image's user and paths, and uses Kafka's own KafkaDockerWrapper to write the properties and format the volume.
# containers.py prepares the context.
FROM docker.io/library/debian:trixie-slim
RUN apt-get update -qq \
    && mkdir -p /usr/share/man/man1 \
    && apt-get install -y -qq --no-install-recommends default-jre-headless procps >/dev/null \
    && useradd --uid 1000 --create-home appuser \
    && install -d -o appuser -g appuser /opt/kafka/config /var/lib/kafka/data /etc/kafka/secrets /mnt/shared/config
COPY kafka /opt/kafka
COPY run /etc/kafka/docker/run
RUN for tool in /opt/kafka/bin/*; do ln -s "$tool" "$tool.sh"; done
USER appuser
VOLUME /var/lib/kafka/data
CMD ["/etc/kafka/docker/run"]
