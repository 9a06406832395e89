# All brokers share this certificate. Kafka reads it only at startup, so restart them after each renewal.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: kafka-broker
spec:
  secretName: kafka-broker-tls
  issuerRef: {name: kvorum-ca}
  commonName: kafka
  duration: 8760h
  usages: [digital signature, server auth, client auth]
  # Kafka needs a PKCS #8 key in the same file as the certificate.
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always}
  additionalOutputFormats:
    - type: CombinedPEM
  dnsNames:
    - kafka
    # Replace `kvorum` with your namespace.
    - kafka.kvorum.svc
    - "*.kafka-brokers.kvorum.svc"
---
# For Kafka's tools in the brokers' pods: --command-config /etc/kafka-client/client.properties
apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka-client
data:
  client.properties: |
    security.protocol=SSL
    ssl.keystore.type=PEM
    ssl.keystore.location=/etc/kafka/secrets/tls-combined.pem
    ssl.truststore.type=PEM
    ssl.truststore.location=/etc/kafka/secrets/ca.crt
