# Mutual TLS and ACLs, with the secrets of ../certificates. Enable it in base, init and backup alike.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
# A patch with a target is skipped where that resource is absent.
patches:
  - path: controllers.yaml
    target: {kind: StatefulSet, name: kvorum}
  - path: init.yaml
    target: {kind: Job, name: kvorum-init}
  - path: backup.yaml
    target: {kind: CronJob, name: kvorum-backup}
