# The example broker, with its commands produce and consume. Build it from the repository's root:
#   docker build -t kvorum-example-broker -f deploy/example-go-broker/Dockerfile .
FROM docker.io/library/golang:1.27 AS build
WORKDIR /src
COPY client/go .
RUN CGO_ENABLED=0 go build -trimpath -ldflags=-s -o /broker ./example/broker && mkdir /data

FROM scratch
COPY --from=build /broker /usr/local/bin/broker
# A new volume gets the owner of this directory.
COPY --from=build --chown=7400:7400 /data /var/lib/broker
ENV PATH=/usr/local/bin
USER 7400:7400
ENTRYPOINT ["broker"]
