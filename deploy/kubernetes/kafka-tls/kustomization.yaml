# Mutual TLS and ACLs for the brokers. Enable it in base if you use both kafka and tls, after those two.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - certificate.yaml
patches:
  - path: controllers.yaml
  - path: brokers.yaml
configMapGenerator:
  - name: kafka-client
    files:
      - client.properties
