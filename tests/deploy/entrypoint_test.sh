#!/usr/bin/env bash
# Checks the command and settings that the image's entry point runs, without building an image.
set -euo pipefail
entrypoint=$(cd "$(dirname "$0")/../.." && pwd)/deploy/container-entrypoint.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failed=0

cat >"$work/kvorumd" <<'SH'
#!/bin/sh
echo "kvorumd $*"
env | grep ^KVORUM_ | sort
SH
cat >"$work/hostname" <<'SH'
#!/bin/sh
test "$1" = --fqdn && echo "$POD"
SH
chmod +x "$work"/*

# expect NAME=VALUE,… ARGUMENTS LINE …: runs it with these variables and checks that it prints each
# LINE.
expect() {
    local output variables arguments line
    IFS=, read -ra variables <<<"$1"
    read -ra arguments <<<"$2"
    output=$(env -i PATH="$work:$PATH" "${variables[@]}" "$entrypoint" "${arguments[@]}" 2>&1) || true
    for line in "${@:3}"; do
        if ! grep -qF -- "$line" <<<"$output"; then
            printf '%s with %s: "%s" is missing in\n%s\n\n' "$2" "$1" "$line" "$output"
            failed=1
        fi
    done
}

expect A=1 controller 'kvorumd run' KVORUM_DATA_DIR=/var/lib/kvorum/data KVORUM_HTTP_LISTENER=0.0.0.0:7402
expect KVORUM_HTTP_LISTENER=off 'controller --log-level debug' 'kvorumd run --log-level debug' KVORUM_HTTP_LISTENER=off
expect A=1 dev 'kvorumd dev' KVORUM_CLIENT_LISTENER=0.0.0.0:7400
expect KVORUM_CLUSTER_ID=c,KVORUM_NODE_ID=2,KVORUM_INITIAL_VOTERS=v format \
    'kvorumd format --data-dir /var/lib/kvorum/data --cluster-id c --node-id 2 --initial-voters v'
expect A=1 format 'KVORUM_INITIAL_VOTERS: is not set'
expect A=1 'echo something else' 'something else'

expect POD=kvorum-2.kvorum-controllers.prod.svc.example.org statefulset 'kvorumd run' KVORUM_NODE_ID=3 \
    KVORUM_CLIENT_ADVERTISED=kvorum-2.kvorum-controllers.prod.svc.example.org:7400 \
    KVORUM_CONTROLLER_ADVERTISED=kvorum-2.kvorum-controllers.prod.svc.example.org:7401
expect POD=kvorum-0.n,KVORUM_NODE_ID=7 statefulset KVORUM_NODE_ID=7
expect POD=kvorum-2.n,KVORUM_BASE_ID=9001,KVORUM_KAFKA_LISTENER=0.0.0.0:9093 statefulset KVORUM_NODE_ID=9003 \
    KVORUM_KAFKA_ADVERTISED=kvorum-2.n:9093
expect POD=kvorum-2.n,KVORUM_BASE_ID=many statefulset 'KVORUM_BASE_ID must be a whole number'
expect POD=kvorum-0 statefulset 'needs a headless service'
expect POD=kvorum-7d9f8.n statefulset 'not a pod of a StatefulSet'
expect POD=kvorum.n statefulset 'not a pod of a StatefulSet'

pod=POD=kvorum-1.kvorum-controllers.prod.svc.local
own=KVORUM_CONTROLLER_ADVERTISED=kvorum-1.prod.svc.local:7401
headless=KVORUM_CONTROLLER_ADVERTISED=${pod#POD=}:7401
expect "$pod,POD_SERVICES=kvorum-0 kvorum-1" statefulset "$own" KVORUM_CLIENT_ADVERTISED=kvorum-1.prod.svc.local:7400
expect "$pod,POD_SERVICES=kvorum-0 kvorum-10" statefulset "$headless"
expect "$pod,POD_SERVICES=kvorum-1,KVORUM_ETCD_LISTENER=0.0.0.0:2379" statefulset \
    KVORUM_ETCD_ADVERTISED=kvorum-1.prod.svc.local:2379
expect "$pod,POD_SERVICES=kvorum-1,KVORUM_ETCD_LISTENER=0.0.0.0:4001" statefulset "KVORUM_ETCD_ADVERTISED=${pod#POD=}:4001"
exit "$failed"
