# The pods of a StatefulSet mount the same secret, so the controllers share this certificate.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: kvorum-controller
spec:
  secretName: kvorum-controller-tls
  issuerRef: {name: kvorum-ca}
  commonName: controller
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  dnsNames:
    - localhost
    - kvorum
    # A wildcard needs two further labels, so these are listed.
    - kvorum-0.kvorum-controllers
    - kvorum-1.kvorum-controllers
    - kvorum-2.kvorum-controllers
    - kvorum-3.kvorum-controllers
    - kvorum-4.kvorum-controllers
    # Replace `default` with your namespace, and `cluster.local` with your cluster's domain.
    - kvorum.default.svc.cluster.local
    - kvorum-0.default.svc.cluster.local
    - kvorum-1.default.svc.cluster.local
    - kvorum-2.default.svc.cluster.local
    - kvorum-3.default.svc.cluster.local
    - kvorum-4.default.svc.cluster.local
    - "*.kvorum-controllers.default.svc.cluster.local"
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: kvorum-admin
spec:
  secretName: kvorum-admin-tls
  issuerRef: {name: kvorum-ca}
  commonName: admin
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
