#!/bin/sh
# Entry point of the image.
#   controller   runs kvorumd with the KVORUM_* environment; on an empty volume it waits for
#                `kvorumctl cluster init`
#   statefulset  the same in a pod of a Kubernetes StatefulSet, whose name says which node it is
#   dev          one controller without any preparation, for -p 7400:7400; its data ends with it
#   format       instead of waiting: formats the volume for KVORUM_NODE_ID from KVORUM_INITIAL_VOTERS
#   anything else is run as it is (kvorumctl …)
set -eu

fail() {
    echo "container-entrypoint: $*" >&2
    exit 1
}

# kvorum-0 is node KVORUM_BASE_ID, by default 1. Use 9001 with Kafka, whose brokers cannot share an id
# with a controller. Kubernetes writes the full name of a pod into its /etc/hosts.
name_after_pod() {
    name=$(hostname --fqdn)
    pod=${name%%.*}
    ordinal=${pod##*-}
    case "$ordinal" in
        "$pod" | "" | *[!0-9]*) fail "$pod is not a pod of a StatefulSet: those end in -0, -1 …" ;;
    esac
    case "$name" in
        *.*) ;;
        *) fail "others cannot find $pod: its StatefulSet needs a headless service as serviceName" ;;
    esac
    case "${KVORUM_BASE_ID:=1}" in
        *[!0-9]* | 0?*) fail "KVORUM_BASE_ID must be a whole number, not $KVORUM_BASE_ID" ;;
    esac
    : "${KVORUM_NODE_ID:=$((ordinal + KVORUM_BASE_ID))}"
    unset KVORUM_BASE_ID
    export KVORUM_NODE_ID
    # POD_SERVICES lists the pods that have a Service of their own name, with ports 7400, 7401, 9093 and 2379.
    # Its address outlives the pod, so cached DNS answers stay valid after a restart.
    case " ${POD_SERVICES:-} " in
        *" $pod "*) advertised=$pod.${name#*.*.} ;;
        *) advertised=$name ;;
    esac
    case "${KVORUM_KAFKA_LISTENER:-}" in
        *:9093) export KVORUM_KAFKA_ADVERTISED="${KVORUM_KAFKA_ADVERTISED:-$advertised:9093}" ;;
        *:*) export KVORUM_KAFKA_ADVERTISED="${KVORUM_KAFKA_ADVERTISED:-$name:${KVORUM_KAFKA_LISTENER##*:}}" ;;
    esac
    case "${KVORUM_ETCD_LISTENER:-}" in
        *:2379) export KVORUM_ETCD_ADVERTISED="${KVORUM_ETCD_ADVERTISED:-$advertised:2379}" ;;
        *:*) export KVORUM_ETCD_ADVERTISED="${KVORUM_ETCD_ADVERTISED:-$name:${KVORUM_ETCD_LISTENER##*:}}" ;;
    esac
    : "${KVORUM_CLIENT_ADVERTISED:=$advertised:7400}"
    : "${KVORUM_CONTROLLER_ADVERTISED:=$advertised:7401}"
    export KVORUM_CLIENT_ADVERTISED KVORUM_CONTROLLER_ADVERTISED
}

command=${1:-}
case "$command" in
    controller | statefulset | dev | format) shift ;;
    *) exec "$@" ;;
esac
: "${KVORUM_CLIENT_LISTENER:=0.0.0.0:7400}"
: "${KVORUM_HTTP_LISTENER:=0.0.0.0:7402}"
export KVORUM_CLIENT_LISTENER KVORUM_HTTP_LISTENER
if [ "$command" = dev ]; then
    exec kvorumd dev "$@"
fi
: "${KVORUM_DATA_DIR:=/var/lib/kvorum/data}"
: "${KVORUM_CONTROLLER_LISTENER:=0.0.0.0:7401}"
export KVORUM_DATA_DIR KVORUM_CONTROLLER_LISTENER

if [ "$command" = format ]; then
    : "${KVORUM_INITIAL_VOTERS:?is not set: start the controllers and run \`kvorumctl cluster init\` once}"
    exec kvorumd format --data-dir "$KVORUM_DATA_DIR" --cluster-id "$KVORUM_CLUSTER_ID" \
        --node-id "$KVORUM_NODE_ID" --initial-voters "$KVORUM_INITIAL_VOTERS"
fi
unset KVORUM_INITIAL_VOTERS
if [ "$command" = statefulset ]; then
    name_after_pod
fi
exec kvorumd run "$@"
