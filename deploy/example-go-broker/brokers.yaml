# Three example brokers in the namespace of the release kvorum, with TLS. They need Kubernetes 1.28.
# docs/operations/kubernetes.md installs them, and docs/development/example-broker.md explains the choices.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: broker
spec:
  replicas: 3
  ordinals:
    start: 1
  serviceName: broker # required, but unused because each pod has its own Service
  # OrderedReady would block a cold start, because a broker is not in sync until its partitions' leaders run.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: example-broker}
  template:
    metadata:
      labels: {app.kubernetes.io/name: example-broker, kvorum-client: "true"}
    spec:
      # A broker waits up to 15 s for its leaderships to move, and then saves its epoch.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app.kubernetes.io/name: example-broker}
      containers:
        - name: broker
          image: kvorum-example-broker
          imagePullPolicy: IfNotPresent
          args: [serve, --id=$(ID), "--address=broker-$(ID).$(NAMESPACE):9000", "--listen=:9000", --data=/var/lib/broker]
          env:
            - name: ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - {name: KVORUM_ENDPOINTS, value: "kvorum:7400"}
            - {name: KVORUM_TLS_DIRECTORY, value: /etc/broker-tls/broker-$(ID)}
            - {name: BROKER_ADDRESSES, value: "broker-1:9000,broker-2:9000,broker-3:9000"}
          ports:
            - {name: http, containerPort: 9000}
          # A broker is ready when it is in sync. Do not use this as a liveness probe, because catching up can take long.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/broker}
            - {name: tls, mountPath: /etc/broker-tls, readOnly: true}
      volumes:
        - name: tls
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: broker-1-tls
                  items:
                    - {key: tls.crt, path: broker-1/tls.crt}
                    - {key: tls.key, path: broker-1/tls.key}
                    - {key: ca.crt, path: broker-1/ca.crt}
              - secret:
                  name: broker-2-tls
                  items:
                    - {key: tls.crt, path: broker-2/tls.crt}
                    - {key: tls.key, path: broker-2/tls.key}
                    - {key: ca.crt, path: broker-2/ca.crt}
              - secret:
                  name: broker-3-tls
                  items:
                    - {key: tls.crt, path: broker-3/tls.crt}
                    - {key: tls.key, path: broker-3/tls.key}
                    - {key: ca.crt, path: broker-3/ca.crt}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
# Each broker has an address that outlives its pod. Leaders must reach it while it is unready, so that it can catch up.
apiVersion: v1
kind: Service
metadata:
  name: broker-1
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: broker-1}
  ports: [{name: http, port: 9000}]
---
apiVersion: v1
kind: Service
metadata:
  name: broker-2
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: broker-2}
  ports: [{name: http, port: 9000}]
---
apiVersion: v1
kind: Service
metadata:
  name: broker-3
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: broker-3}
  ports: [{name: http, port: 9000}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: broker
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: example-broker}
---
# The brokers' port has no authentication, so only this namespace reaches it. That includes the controllers' probes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: broker
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: example-broker}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {}}]
      ports: [{port: http}]
