# One certificate for each broker. The common name broker-1 lets its holder act only as broker 1.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: broker-1
spec:
  secretName: broker-1-tls
  issuerRef: {name: kvorum-ca}
  commonName: broker-1
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: broker-2
spec:
  secretName: broker-2-tls
  issuerRef: {name: kvorum-ca}
  commonName: broker-2
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: broker-3
spec:
  secretName: broker-3-tls
  issuerRef: {name: kvorum-ca}
  commonName: broker-3
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
