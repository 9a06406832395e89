# The identity User:visits, which all pods of the service share. Apply it in the namespace of the issuer.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: visits
spec:
  secretName: visits-tls
  issuerRef: {name: kvorum-ca}
  commonName: visits
  duration: 8760h
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
