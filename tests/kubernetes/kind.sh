#!/usr/bin/env bash
# Runs run.py on a new kind cluster with cert-manager, and deletes the cluster afterwards.
# Usage: kind.sh BIN_DIR [SCENARIO ...]
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
if (($# < 1)); then
    sed -n '2,3s/^# //p' "$0" >&2
    exit 2
fi
if ! hash kind podman helm kubectl; then
    echo "skipped: tests/kubernetes/README.md lists the tools that these tests need"
    exit 77
fi
images=$("$here/images.sh" "$1")
work=$(mktemp -d)
export KUBECONFIG=$work/kubeconfig KIND_CLUSTER_NAME=kvorum-test-$$
trap 'kind delete cluster; rm -rf "$work"' EXIT
# Each node offers all of the machine's cores to the scheduler, so three workers fit five controllers on a small machine.
kind create cluster --wait 5m --config - <<'END'
apiVersion: kind.x-k8s.io/v1alpha4
kind: Cluster
nodes: [{role: control-plane}, {role: worker}, {role: worker}, {role: worker}]
END
# A tainted node counts when the controllers are spread, which would leave a fourth pod pending.
kubectl taint node "$KIND_CLUSTER_NAME-control-plane" node-role.kubernetes.io/control-plane-
for image in $images; do
    podman save "$image" >"$work/image.tar"
    kind load image-archive "$work/image.tar"
done
helm install cert-manager oci://quay.io/jetstack/charts/cert-manager --version v1.21.3 --namespace cert-manager \
    --create-namespace --set crds.enabled=true --wait
"$here/run.py" "$KUBECONFIG" "$1" "${@:2}"
