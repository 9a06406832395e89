# Five controllers. The fourth and fifth wait until they are added one after the other:
#   kubectl exec kvorum-0 -- kvorumctl --timeout 10m quorum add-voter --node-id 4 --at kvorum-3.kvorum-controllers:7400
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
replicas:
  - name: kvorum
    count: 5
