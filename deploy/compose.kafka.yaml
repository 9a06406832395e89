# Three controllers and three Apache Kafka brokers, in plaintext. Use this file instead of compose.yaml; the commands
# are in docs/operations/docker.md. Clients on this machine connect to 127.0.0.1:19092, 29092 and 39092.
name: kvorum-kafka

x-listener: &listener
  KVORUM_KAFKA_LISTENER: 0.0.0.0:9093

x-broker: &broker
  image: ${KAFKA_IMAGE:-docker.io/apache/kafka:4.4.0}
  restart: unless-stopped
  # A broker hands over its leaderships before it exits.
  stop_grace_period: 1m
  depends_on: [controller-1, controller-2, controller-3]

# The image turns each KAFKA_* variable into a property, and formats an empty volume with CLUSTER_ID.
x-properties: &properties
  CLUSTER_ID: compose
  KAFKA_PROCESS_ROLES: broker
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: controller-1:9093,controller-2:9093,controller-3:9093
  KAFKA_LISTENERS: INTERNAL://:9092,HOST://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LOG_DIRS: /var/lib/kafka/data

services:
  controller-1:
    extends: {file: compose.yaml, service: controller-1}
    environment:
      <<: *listener
      KVORUM_KAFKA_ADVERTISED: controller-1:9093
  controller-2:
    extends: {file: compose.yaml, service: controller-2}
    environment:
      <<: *listener
      KVORUM_KAFKA_ADVERTISED: controller-2:9093
  controller-3:
    extends: {file: compose.yaml, service: controller-3}
    environment:
      <<: *listener
      KVORUM_KAFKA_ADVERTISED: controller-3:9093
  admin:
    extends: {file: compose.yaml, service: admin}

  # Brokers cannot use the controllers' ids, so theirs start at 101.
  broker-101:
    <<: *broker
    environment:
      <<: *properties
      KAFKA_NODE_ID: "101"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-101:9092,HOST://127.0.0.1:19092
    volumes: ["broker-101:/var/lib/kafka/data"]
    ports: ["127.0.0.1:19092:9094"]
  broker-102:
    <<: *broker
    environment:
      <<: *properties
      KAFKA_NODE_ID: "102"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-102:9092,HOST://127.0.0.1:29092
    volumes: ["broker-102:/var/lib/kafka/data"]
    ports: ["127.0.0.1:29092:9094"]
  broker-103:
    <<: *broker
    environment:
      <<: *properties
      KAFKA_NODE_ID: "103"
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker-103:9092,HOST://127.0.0.1:39092
    volumes: ["broker-103:/var/lib/kafka/data"]
    ports: ["127.0.0.1:39092:9094"]

volumes:
  controller-1:
  controller-2:
  controller-3:
  broker-101:
  broker-102:
  broker-103:
