# Three Apache Kafka brokers, and the controllers' Kafka listener. Enable it in base. It needs Kubernetes 1.28.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - brokers.yaml
  - services.yaml
  - network.yaml
patches:
  - path: controllers.yaml
images:
  - name: docker.io/apache/kafka
    newTag: 4.4.0
