# The programs and their libraries come from deploy/environment.yml, as in the release archive.
#   docker build -t kvorum -f deploy/Dockerfile .                            kvorumd and kvorumctl
#   docker build -t kvorum-kafka --target kafka -f deploy/Dockerfile .       replaces Kafka's image for controllers
#   docker run --rm -p 7400:7400 kvorum dev                                  try it
# For programs that are already built, deploy/image.sh replaces the first stage, which ends at the first empty line.
FROM docker.io/library/debian:trixie-slim AS build
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates python3 >/dev/null
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
WORKDIR /src
COPY deploy/conda.sh deploy/environment.yml deploy/
RUN deploy/conda.sh true
COPY . .
# There is no cache mount for the compiler, because Docker's classic builder rejects it.
RUN deploy/conda.sh cmake --preset release -DKVORUM_BUILD_TESTS=OFF \
    && deploy/conda.sh cmake --build --preset release --target kvorumd kvorumctl demo_broker \
    && deploy/conda.sh deploy/bundle.py build/release/bin /bundle

FROM docker.io/library/debian:trixie-slim AS controller
# The health checks of Kafka containers often call nc or pgrep.
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends netcat-openbsd openssl procps >/dev/null \
        -o 'DPkg::Options::=--path-exclude=/usr/share/man/*' -o 'DPkg::Options::=--path-exclude=/usr/share/locale/*' \
        -o 'DPkg::Options::=--path-exclude=/usr/share/doc/*' -o 'DPkg::Options::=--path-include=/usr/share/doc/*/copyright' \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/* /var/lib/dpkg/*-old /var/log/apt/* /var/log/dpkg.log
RUN useradd --system --uid 7400 --home-dir /var/lib/kvorum --shell /usr/sbin/nologin kvorum \
    && install -d -o kvorum -g kvorum -m 0700 /var/lib/kvorum
COPY --from=build /bundle/licenses /usr/local/share/doc/kvorum/licenses
COPY --from=build /bundle/lib /usr/local/lib
COPY --from=build /bundle/bin/kvorumd /bundle/bin/kvorumctl /usr/local/bin/
COPY LICENSE /usr/local/share/doc/kvorum/
COPY deploy/container-entrypoint.sh deploy/kafka-entrypoint.sh deploy/backup.sh /usr/local/bin/
COPY deploy/kafka-image-layout.sh /usr/local/share/kvorum/
RUN /usr/local/share/kvorum/kafka-image-layout.sh
# gRPC's own resolver waits for the host's name servers even after the engine has answered, so kvorumctl would
# find no container on a host that cannot reach them.
ENV GRPC_DNS_RESOLVER=native
USER kvorum
VOLUME /var/lib/kvorum
# Compose keeps the anonymous volume of a Kafka container only if the new image declares the same path.
VOLUME /var/lib/kafka/data
# Brokers and clients; controllers; metrics and health.
EXPOSE 7400 7401 7402
# Check liveness, because some engines replace unhealthy containers and no controller is ready without a leader.
HEALTHCHECK --start-period=10m --interval=10s --timeout=5s --retries=6 \
    CMD ["/usr/local/bin/kafka-entrypoint.sh", "health"]
ENTRYPOINT ["/usr/local/bin/kafka-entrypoint.sh"]
CMD ["controller"]

# The volumes of Apache's and Confluent's images belong to user 1000.
FROM controller AS kafka
USER 1000:1000
CMD ["/etc/kafka/docker/run"]

# A build without --target uses the last stage.
FROM controller
