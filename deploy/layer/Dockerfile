# Adds Kvorum and its launcher to a Kafka image, and keeps that image's user and entry point.
#   docker build -t kafka-with-kvorum --build-arg BASE_IMAGE=IMAGE --build-arg KVORUM_IMAGE=kvorum deploy/layer
# KVORUM_IMAGE is built by ../Dockerfile. KAFKA_BIN names the folder of Kafka's scripts, if it is an unusual one.
ARG BASE_IMAGE
ARG KVORUM_IMAGE=kvorum

FROM ${KVORUM_IMAGE} AS programs
USER root
RUN mkdir -p /usr/share/man/man1 && apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends default-jdk-headless patchelf >/dev/null
COPY ResolveProviders.java relocate.sh /src/
RUN /src/relocate.sh /usr/local /opt/kvorum && javac --release 17 -d /opt/kvorum/java /src/ResolveProviders.java

FROM ${BASE_IMAGE} AS files
ARG KAFKA_BIN
USER root
COPY --from=programs /opt/kvorum /layer/opt/kvorum
COPY install.sh kafka-server-start kvorum-java-providers /src/
RUN ["bash", "-c", "/src/install.sh /layer /opt/kvorum /usr/local/bin \"$KAFKA_BIN\""]

FROM ${BASE_IMAGE}
COPY --from=files /layer /
RUN ["kvorumd", "--version"]
