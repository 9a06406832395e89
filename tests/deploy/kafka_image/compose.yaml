# A Kafka cluster with dedicated KRaft controllers. It has no setting for Kvorum.
x-shared: &shared
  CLUSTER_ID: a3ZvcnVtLWthZmthLXRlcw
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@controller-1:9093,2@controller-2:9093,3@controller-3:9093
  KAFKA_LOG_DIRS: /var/lib/kafka/data

x-controller: &controller
  <<: *shared
  KAFKA_PROCESS_ROLES: controller
  KAFKA_LISTENERS: CONTROLLER://:9093

services:
  controller-1:
    image: ${CONTROLLER_IMAGE}
    environment: {<<: *controller, KAFKA_NODE_ID: "1"}
    volumes: ["controller-1:/var/lib/kafka/data"]
  controller-2:
    image: ${CONTROLLER_IMAGE}
    environment: {<<: *controller, KAFKA_NODE_ID: "2"}
    volumes: ["controller-2:/var/lib/kafka/data"]
  controller-3:
    image: ${CONTROLLER_IMAGE}
    environment: {<<: *controller, KAFKA_NODE_ID: "3"}
    volumes: ["controller-3:/var/lib/kafka/data"]
  broker:
    image: ${KAFKA_IMAGE}
    environment:
      <<: *shared
      KAFKA_NODE_ID: "4"
      KAFKA_PROCESS_ROLES: broker
      KAFKA_LISTENERS: INTERNAL://:9092,HOST://:9094
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker:9092,HOST://127.0.0.1:19092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_LOG_LEVEL: INFO
    volumes: ["broker:/var/lib/kafka/data"]
    ports: ["127.0.0.1:19092:9094"]

volumes:
  controller-1:
  controller-2:
  controller-3:
  broker:
