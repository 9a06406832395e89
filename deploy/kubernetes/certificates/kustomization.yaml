# A private CA and the certificates that the tls component mounts. It needs cert-manager. Apply it before the
# controllers: kubectl apply -k deploy/kubernetes/certificates
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - authority.yaml
  - certificates.yaml
