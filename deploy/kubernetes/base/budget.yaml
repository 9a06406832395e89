# Unlike minAvailable, this follows `kubectl scale`. Only voters of a working quorum are ready, so a pod can be evicted
# only while all pods vote.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvorum
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: kvorum
      app.kubernetes.io/component: controller
