# Three controllers: kubectl apply -k deploy/kubernetes/base
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - controllers.yaml
  - services.yaml
  - pod-services.yaml
  - budget.yaml
  - network.yaml
components:
  - ../image
  #- ../tls
  #- ../kafka
  #- ../kafka-tls
configMapGenerator:
  # The name ends in a hash of the file, so a changed setting marks the pods as outdated for rollout.sh.
  - name: kvorum
    files:
      - kvorumd.toml
