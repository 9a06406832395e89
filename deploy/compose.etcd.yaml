# Three controllers that serve etcd's API, in plaintext. Use this file instead of compose.yaml:
#   export COMPOSE_FILE=deploy/compose.etcd.yaml
#   docker compose build
#   docker compose up -d
#   docker compose run --rm admin cluster init --if-needed --cluster-id compose                       once
#   docker compose run --rm admin tenant create default --if-not-exists --principal User:ANONYMOUS    once
# Other services connect to etcd:2379. From this machine:
#   export ETCDCTL_ENDPOINTS=127.0.0.1:2379,127.0.0.1:2389,127.0.0.1:2399
# Those services also reach ports 7400 and 7401. A tenant with a password therefore needs TLS and authorization, or
# KVORUM_TRUSTED_NETWORK=true if you trust all of them.
name: kvorum-etcd

x-listener: &listener
  KVORUM_ETCD_LISTENER: 0.0.0.0:2379

x-alias: &alias
  default:
    aliases: [etcd]

services:
  controller-1:
    extends: {file: compose.yaml, service: controller-1}
    networks: *alias
    environment:
      <<: *listener
      KVORUM_ETCD_ADVERTISED: controller-1:2379
    ports: ["127.0.0.1:2379:2379"]
  controller-2:
    extends: {file: compose.yaml, service: controller-2}
    networks: *alias
    environment:
      <<: *listener
      KVORUM_ETCD_ADVERTISED: controller-2:2379
    ports: ["127.0.0.1:2389:2379"]
  controller-3:
    extends: {file: compose.yaml, service: controller-3}
    networks: *alias
    environment:
      <<: *listener
      KVORUM_ETCD_ADVERTISED: controller-3:2379
    ports: ["127.0.0.1:2399:2379"]
  admin:
    extends: {file: compose.yaml, service: admin}

volumes:
  controller-1:
  controller-2:
  controller-3:
