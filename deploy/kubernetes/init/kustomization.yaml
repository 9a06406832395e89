# Once, by hand: kubectl apply -k deploy/kubernetes/init
# Nothing that runs by itself may do this: after lost claims the brokers would meet an empty cluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - job.yaml
components:
  - ../image
  #- ../tls
