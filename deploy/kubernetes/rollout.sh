#!/usr/bin/env bash
# Restarts the outdated Kvorum pods one at a time, without losing the majority. Run it after `kubectl apply`.
# It stops at the first pod that does not become ready, and is safe to run again.
#
# Usage: rollout.sh [OPTION ...] [-- KVORUMCTL_OPTION ...]
#   --all              Also restart pods that are up to date.
#   --timeout SECONDS  Limit each wait (default: 600).
#   --namespace NAME   Pass the namespace to kubectl.
#   --context NAME     Pass the context to kubectl.
# kvorumctl runs inside the pods. With TLS but not the tls component, add: -- --tls-directory DIR
set -euo pipefail

usage() { sed -n '2,10s/^# \{0,1\}//p' "$0"; }
reject() {
    echo "rollout: $*; see --help" >&2
    exit 2
}
fail() {
    echo "rollout: $*" >&2
    exit 1
}

all=false timeout=600 kubectl=(kubectl)
while (($#)); do
    case $1 in
        -h | --help) usage && exit 0 ;;
        --all) all=true ;;
        --timeout)
            [[ ${2-} =~ ^[1-9][0-9]{0,5}$ ]] || reject "--timeout needs a number of seconds"
            timeout=$2 && shift
            ;;
        -n | --namespace | --context)
            [[ -n ${2-} ]] || reject "$1 needs a name"
            kubectl+=("$1" "$2") && shift
            ;;
        --) shift && break ;;
        *) reject "unknown option $1" ;;
    esac
    shift
done
kvorumctl=(kvorumctl "$@")

SET_FIELDS='{.metadata.namespace},{.spec.updateStrategy.type},{.spec.replicas},{.status.availableReplicas},'
SET_FIELDS+='{.metadata.generation},{.status.observedGeneration},{.status.updateRevision}'
POD_FIELDS='{range .items[*]}{.metadata.name},{.metadata.uid},{.metadata.labels.controller-revision-hash},'
POD_FIELDS+='{.status.conditions[?(@.type=="Ready")].status},{.metadata.deletionTimestamp},'
POD_FIELDS+='{.status.containerStatuses[?(@.name=="kvorumd")].state.running.startedAt}{"\n"}{end}'
declare -A uid revision ready started

# Reads the StatefulSet and its pods into the global variables. A terminating pod counts as not ready.
refresh() {
    local text name id hash condition deleted since
    text=$("${kubectl[@]}" get statefulset kvorum -o "jsonpath=$SET_FIELDS") || fail "cannot read the StatefulSet"
    IFS=, read -r namespace strategy replicas available generation observed target <<<"$text"
    text=$("${kubectl[@]}" get pods -l app.kubernetes.io/name=kvorum,app.kubernetes.io/component=controller \
        -o "jsonpath=$POD_FIELDS") || fail "cannot list the pods"
    uid=() revision=() ready=() started=()
    while IFS=, read -r name id hash condition deleted since; do
        [[ -n $name ]] || continue
        uid[$name]=$id revision[$name]=$hash started[$name]=$since
        [[ $condition != True || -n $deleted ]] || ready[$name]=true
    done <<<"$text"
}

# Usage: await DESCRIPTION CONDITION [ARGUMENT ...]
await() {
    local deadline=$((SECONDS + timeout))
    until refresh && "${@:2}"; do
        ((SECONDS < deadline)) || fail "timed out waiting for $1. No further pod was restarted." \
            "Check 'kubectl get pods' and 'kubectl logs', fix the cause and run this script again."
        sleep 0.5
    done
}

is_observed() { ((${observed:-0} >= generation)); }
is_replaced() { [[ ${uid[$1]-$2} != "$2" ]]; }
# A pod is available once it has been ready for minReadySeconds.
all_are_available() { ((${#ready[@]} == replicas && ${available:-0} == replicas)); }

await_fault_tolerance() {
    await "all pods to be ready" all_are_available
    "${kubectl[@]}" exec "$1" -c kvorumd -- "${kvorumctl[@]}" --timeout "${timeout}s" status --until-tolerates 1 ||
        fail "could not confirm that the cluster tolerates a failure. No further pod was restarted."
}

# A running controller is evicted rather than deleted, so that the disruption budget also protects the majority
# against a concurrent node drain or rollout.
restart() {
    local pod=$1 old=${uid[$1]}
    echo "restarting $pod"
    if [[ -z ${started[$pod]} ]]; then
        "${kubectl[@]}" delete pod "$pod" --wait=false >/dev/null
    else
        "${kubectl[@]}" create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" -f - >/dev/null <<END ||
{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "$pod"},
 "deleteOptions": {"preconditions": {"uid": "$old"}}}
END
            fail "Kubernetes refused to evict $pod. No further pod was restarted."
    fi
    await "$pod to be replaced" is_replaced "$pod" "$old"
}

await "Kubernetes to process the StatefulSet" is_observed
[[ $strategy == OnDelete ]] || fail "the StatefulSet's update strategy is $strategy. Apply the current manifests first."

# Unready pods go first, because the change might be their repair.
unready=() healthy=()
for ((ordinal = replicas - 1; ordinal >= 0; --ordinal)); do
    pod=kvorum-$ordinal
    [[ -n ${uid[$pod]-} && ($all == true || ${revision[$pod]} != "$target") ]] || continue
    if [[ -n ${ready[$pod]-} ]]; then healthy+=("$pod"); else unready+=("$pod"); fi
done
for pod in "${unready[@]}"; do
    if [[ -n ${ready[$pod]-} ]]; then healthy+=("$pod"); else restart "$pod"; fi
done
for pod in "${healthy[@]}"; do
    await_fault_tolerance "$pod"
    restart "$pod"
done
await_fault_tolerance kvorum-0
echo "all $replicas pods are up to date"
