# Runs client/examples/sharded_service.py on the release kvorum in the namespace kvorum. docs/operations/kubernetes.md
# creates its topic, ACLs and secret. The sidecar needs Kubernetes 1.29 or later.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: visits
spec:
  replicas: 2
  # An old pod stops only after its replacement has opened a shard, and has kept running for this long.
  minReadySeconds: 10
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app.kubernetes.io/name: visits}
  template:
    metadata:
      labels: {app.kubernetes.io/name: visits, kvorum-client: "true"}
    spec:
      # This covers the preStop hook, the node's stop_timeout of 15 s and the last checkpoints.
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        fsGroup: 7400
        seccompProfile: {type: RuntimeDefault}
      # The witness ends the node's lease as soon as its process has exited. It has its own container, because running
      # out of memory can kill a whole one. As a sidecar, it stops after the service. It has no probe, because the
      # service must start even if the witness cannot.
      initContainers:
        - name: witness
          image: kvorum
          imagePullPolicy: IfNotPresent
          restartPolicy: Always
          command: [kvorumctl, node, witness, /run/kvorum/witness.sock]
          # It needs the node's own certificate, because no other principal may end the lease.
          env:
            - {name: KVORUM_ENDPOINTS, value: "kvorum-0.kvorum:7400,kvorum-1.kvorum:7400,kvorum-2.kvorum:7400"}
            - {name: KVORUM_TLS_DIRECTORY, value: /etc/visits-tls}
          # A CPU limit would delay its report.
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tls, mountPath: /etc/visits-tls, readOnly: true}
            - {name: witness, mountPath: /run/kvorum}
      containers:
        - name: visits
          image: visits
          imagePullPolicy: IfNotPresent
          # The program must add the brackets if this is an IPv6 address.
          args: ["$(POD_IP):8080", "--witness=/run/kvorum/witness.sock"]
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            # A pod with twice the CPU request gets twice the share.
            - name: CAPACITY
              valueFrom:
                resourceFieldRef: {resource: requests.cpu, divisor: 1m}
            - {name: KVORUM_ENDPOINTS, value: "kvorum-0.kvorum:7400,kvorum-1.kvorum:7400,kvorum-2.kvorum:7400"}
            - {name: KVORUM_TLS_DIRECTORY, value: /etc/visits-tls}
          ports:
            - {name: http, containerPort: 8080}
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          # The pod keeps serving until Kubernetes has stopped sending it new connections.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: 50m, memory: 96Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tls, mountPath: /etc/visits-tls, readOnly: true}
            - {name: witness, mountPath: /run/kvorum}
      volumes:
        - name: witness
          emptyDir: {}
        - name: tls
          secret: {secretName: visits-tls, defaultMode: 0440}
---
apiVersion: v1
kind: Service
metadata:
  name: visits
spec:
  selector: {app.kubernetes.io/name: visits}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: visits
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: visits}
