# Only brokers and other controllers reach the controllers' Kafka port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kvorum-kafka
spec:
  podSelector:
    matchLabels: &controllers
      app.kubernetes.io/name: kvorum
      app.kubernetes.io/component: controller
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: kafka
              app.kubernetes.io/component: broker
        - podSelector:
            matchLabels: *controllers
      ports:
        - port: kafka
