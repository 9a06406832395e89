#!/bin/sh
# Prints the alerts of prometheus/kvorum.rules.yaml as a PrometheusRule for the Prometheus operator. Kustomize cannot
# embed a file in a resource, and a copy would go out of date.
# Usage: prometheus-rule.sh | kubectl apply -f -
set -eu

if [ $# -gt 0 ]; then
    echo "usage: $0 | kubectl apply -f -" >&2
    exit 2
fi
rules=$(sed 's/^./  &/' "$(dirname "$0")/../prometheus/kvorum.rules.yaml")
cat <<END
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: kvorum
  labels:
    app.kubernetes.io/name: kvorum
spec:
$rules
END
