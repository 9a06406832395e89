# Three controllers and three example brokers, with a volume each. docs/operations/docker.md sends messages through them.
#   docker compose -f deploy/compose.yaml build
#   docker compose -f deploy/compose.yaml up -d
#   docker compose -f deploy/compose.yaml run --rm admin cluster init --if-needed --cluster-id compose     once
#   docker compose -f deploy/compose.yaml run --rm admin status
# From this machine, whoever leads:
#   export KVORUM_ENDPOINTS=127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420
# Metrics and health are on 7402, 7412 and 7422.
# To avoid compiling Kvorum, pull a published image, name it in CONTROLLER_IMAGE, and build only broker-1.
#
# On an empty volume a controller waits. Nothing that starts by itself initializes: after a lost
# volume the brokers would meet an empty cluster, and a voter would have forgotten its votes.
name: kvorum

x-controller: &controller
  image: ${CONTROLLER_IMAGE:-kvorum:latest}
  # Only controller-1 and broker-1 have a build section, because Compose starts one build for each.
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 15s
  # It listens, which a controller without a leader or a cluster does, too: /readyz says more. Also in
  # the image, but not every engine keeps it there.
  healthcheck:
    test: [CMD, kvorumd, check, live]
    interval: 5s
    timeout: 5s
    retries: 6
    start_period: 10m

# gRPC's own resolver waits for this machine's name servers even where the engine has answered, so on a
# machine that cannot reach them no container would find another.
x-resolver: &resolver
  GRPC_DNS_RESOLVER: native

x-environment: &environment
  <<: *resolver
  KVORUM_CLUSTER_ID: compose

x-after-controllers: &after-controllers
  controller-1: &healthy
    condition: service_healthy
  controller-2: *healthy
  controller-3: *healthy

x-broker: &broker
  image: kvorum-example-broker:latest
  pull_policy: never
  restart: unless-stopped
  # A broker waits up to 15 s for its leaderships to move, and then saves its epoch.
  stop_grace_period: 20s
  depends_on: *after-controllers
  environment:
    KVORUM_ENDPOINTS: controller-1:7400,controller-2:7400,controller-3:7400
    BROKER_ADDRESSES: broker-1:9000,broker-2:9000,broker-3:9000

services:
  controller-1:
    <<: *controller
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    hostname: controller-1
    environment:
      <<: *environment
      KVORUM_NODE_ID: "1"
      KVORUM_CLIENT_ADVERTISED: controller-1:7400
    volumes: ["controller-1:/var/lib/kvorum"]
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7402:7402"]
  controller-2:
    <<: *controller
    hostname: controller-2
    environment:
      <<: *environment
      KVORUM_NODE_ID: "2"
      KVORUM_CLIENT_ADVERTISED: controller-2:7400
    volumes: ["controller-2:/var/lib/kvorum"]
    ports: ["127.0.0.1:7410:7400", "127.0.0.1:7412:7402"]
  controller-3:
    <<: *controller
    hostname: controller-3
    environment:
      <<: *environment
      KVORUM_NODE_ID: "3"
      KVORUM_CLIENT_ADVERTISED: controller-3:7400
    volumes: ["controller-3:/var/lib/kvorum"]
    ports: ["127.0.0.1:7420:7400", "127.0.0.1:7422:7402"]

  # kvorumctl. Engines that know no profiles start it with the others, so by itself it only looks.
  admin:
    image: ${CONTROLLER_IMAGE:-kvorum:latest}
    pull_policy: never
    profiles: [admin]
    depends_on: *after-controllers
    environment: *resolver
    entrypoint: [kvorumctl, --endpoints, "controller-1:7400,controller-2:7400,controller-3:7400"]
    command: [status]

  broker-1:
    <<: *broker
    build:
      context: ..
      dockerfile: deploy/example-go-broker/Dockerfile
    command: [serve, --id=1, "--address=broker-1:9000", "--listen=:9000", --data=/var/lib/broker]
    volumes: ["broker-1:/var/lib/broker"]
  broker-2:
    <<: *broker
    command: [serve, --id=2, "--address=broker-2:9000", "--listen=:9000", --data=/var/lib/broker]
    volumes: ["broker-2:/var/lib/broker"]
  broker-3:
    <<: *broker
    command: [serve, --id=3, "--address=broker-3:9000", "--listen=:9000", --data=/var/lib/broker]
    volumes: ["broker-3:/var/lib/broker"]

volumes:
  controller-1:
  controller-2:
  controller-3:
  broker-1:
  broker-2:
  broker-3:
