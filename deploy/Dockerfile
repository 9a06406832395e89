# On Debian 12: everything is installed by apt through deploy/install-deps.sh.
#   docker build -t kvorum -f deploy/Dockerfile .                            kvorumd and kvorumctl
#   docker build -t kvorum-demo --target demo -f deploy/Dockerfile .         the demo broker, too
#   docker run --rm -p 7400:7400 kvorum dev                                  try it
# Where the programs are built already, deploy/image.sh makes the same without the first stage.
FROM docker.io/library/debian:bookworm-slim AS build
WORKDIR /src
COPY deploy/install-deps.sh deploy/install-deps.sh
RUN deploy/install-deps.sh
COPY . .
# There is no cache mount for the compiler, because Docker's classic builder rejects it.
RUN cmake --preset release -DKVORUM_BUILD_TESTS=OFF \
    && cmake --build --preset release --target kvorumd kvorumctl demo_broker \
    && install -D -s -t /programs build/release/bin/*

FROM docker.io/library/debian:bookworm-slim AS controller
COPY deploy/install-deps.sh /tmp/install-deps.sh
RUN /tmp/install-deps.sh --runtime \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/log/* /tmp/install-deps.sh \
    && useradd --system --uid 7400 --home-dir /var/lib/kvorum --shell /usr/sbin/nologin kvorum \
    && install -d -o kvorum -g kvorum -m 0700 /var/lib/kvorum
COPY --from=build /programs/kvorumd /programs/kvorumctl /usr/local/bin/
COPY deploy/container-entrypoint.sh deploy/backup.sh /usr/local/bin/
USER kvorum
VOLUME /var/lib/kvorum
# Brokers and clients; controllers; metrics and health.
EXPOSE 7400 7401 7402
# Not `ready`: some engines replace who is not healthy, and without a leader nobody is ready.
HEALTHCHECK --start-period=10m --interval=10s --timeout=5s --retries=6 CMD ["kvorumd", "check", "live"]
ENTRYPOINT ["/usr/local/bin/container-entrypoint.sh"]
CMD ["controller"]

FROM controller AS demo
COPY --from=build /programs/demo_broker /usr/local/bin/
HEALTHCHECK NONE

# The last one is what a build without --target makes.
FROM controller
