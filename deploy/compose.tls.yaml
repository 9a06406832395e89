# The same cluster with TLS and ACLs, on top of compose.yaml:
#   export COMPOSE_FILE=deploy/compose.yaml:deploy/compose.tls.yaml
#   docker compose build
#   docker compose up -d
#   docker compose run --rm admin cluster init --if-needed --cluster-id compose    once
#   docker compose run --rm reader whoami
# The brokers need one ACL for the consumers' offsets, which docs/operations/docker.md creates.
# The certificates are for development: all lie in one volume, with the key of their CA.
x-certificates: &certificates
  certificates:
    condition: service_completed_successfully

x-controller: &controller
  volumes: ["certificates:/certificates:ro"]
  depends_on: *certificates

x-security: &security
  KVORUM_AUTHORIZATION: "on"
  KVORUM_SUPER_USERS: User:admin

services:
  # Makes them once. In this container the volume lies where the image has a folder of its user, who
  # therefore owns it.
  certificates:
    image: ${CONTROLLER_IMAGE:-kvorum:latest}
    pull_policy: never
    volumes: ["certificates:/var/lib/kvorum"]
    command:
      - sh
      - -c
      - >-
        test -e /var/lib/kvorum/dev/ca.crt ||
        kvorumctl tls dev-certificates /var/lib/kvorum/dev --users reader
        --hosts controller-1,controller-2,controller-3,localhost,127.0.0.1

  controller-1:
    <<: *controller
    environment:
      <<: *security
      KVORUM_TLS_DIRECTORY: /certificates/dev/controller-1
  controller-2:
    <<: *controller
    environment:
      <<: *security
      KVORUM_TLS_DIRECTORY: /certificates/dev/controller-2
  controller-3:
    <<: *controller
    environment:
      <<: *security
      KVORUM_TLS_DIRECTORY: /certificates/dev/controller-3

  admin:
    volumes: ["certificates:/certificates:ro"]
    environment:
      KVORUM_TLS_DIRECTORY: /certificates/dev/admin
  reader:
    image: ${CONTROLLER_IMAGE:-kvorum:latest}
    pull_policy: never
    profiles: [reader]
    entrypoint: [kvorumctl, --endpoints, "controller-1:7400,controller-2:7400,controller-3:7400"]
    command: [whoami]
    volumes: ["certificates:/certificates:ro"]
    environment:
      GRPC_DNS_RESOLVER: native
      KVORUM_TLS_DIRECTORY: /certificates/dev/reader

  broker-1:
    volumes: ["certificates:/certificates:ro"]
    environment:
      KVORUM_TLS_DIRECTORY: /certificates/dev/broker-1
  broker-2:
    volumes: ["certificates:/certificates:ro"]
    environment:
      KVORUM_TLS_DIRECTORY: /certificates/dev/broker-2
  broker-3:
    volumes: ["certificates:/certificates:ro"]
    environment:
      KVORUM_TLS_DIRECTORY: /certificates/dev/broker-3

volumes:
  certificates:
