# Anyone who can create a Certificate in this namespace, or read the secret kvorum-ca, can act as any principal.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: kvorum-self-signed
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: kvorum-ca
spec:
  secretName: kvorum-ca
  issuerRef: {name: kvorum-self-signed}
  isCA: true
  commonName: kvorum-ca
  duration: 87600h
  # With a new key, pods that have renewed would refuse those that have not.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: kvorum-ca
spec:
  ca:
    secretName: kvorum-ca
