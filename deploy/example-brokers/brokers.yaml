# Three Apache Kafka brokers for the chart's controllers, as in docs/operations/kubernetes.md. They need Kubernetes 1.28.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka
  labels: &labels
    app.kubernetes.io/name: kafka
    app.kubernetes.io/component: broker
spec:
  replicas: 3
  # Brokers cannot use the controllers' ids, so pod kafka-101 is the first, and is broker 101.
  ordinals:
    start: 101
  serviceName: kafka-brokers
  podManagementPolicy: Parallel
  # A ready broker may still be catching up, so a RollingUpdate could leave partitions below their minimum ISR.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      # A broker hands over its leaderships before it exits.
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      # The image would turn variables such as KAFKA_PORT, from the service kafka, into properties.
      enableServiceLinks: false
      securityContext:
        # The image's user, appuser.
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: *labels
      containers:
        - name: kafka
          image: docker.io/apache/kafka:4.4.0
          imagePullPolicy: IfNotPresent
          # The image turns each KAFKA_* variable into a property, and formats an empty volume with CLUSTER_ID.
          env:
            # You create this ConfigMap after `kvorumctl kafka enable`. The brokers do not start until then.
            - name: CLUSTER_ID
              valueFrom:
                configMapKeyRef: {name: kafka-cluster, key: id}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: KAFKA_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: KAFKA_PROCESS_ROLES
              value: broker
            - name: KAFKA_CONTROLLER_LISTENER_NAMES
              value: CONTROLLER
            - name: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS
              value: kvorum-0:9093,kvorum-1:9093,kvorum-2:9093
            - name: KAFKA_LISTENERS
              value: BROKER://:9092
            - name: KAFKA_ADVERTISED_LISTENERS
              value: BROKER://kafka-$(KAFKA_NODE_ID).kafka-brokers.$(POD_NAMESPACE).svc:9092
            - name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
              value: CONTROLLER:PLAINTEXT,BROKER:PLAINTEXT
            - name: KAFKA_INTER_BROKER_LISTENER_NAME
              value: BROKER
            # A subdirectory, because Kafka refuses to start if a log directory contains lost+found.
            - name: KAFKA_LOG_DIRS
              value: /var/lib/kafka/data/logs
          ports:
            - name: kafka
              containerPort: 9092
          # There is no liveness probe, because log recovery can take arbitrarily long.
          readinessProbe:
            tcpSocket:
              port: kafka
            periodSeconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 2Gi
          # The root file system stays writable, because the image writes its configuration to /opt/kafka.
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/kafka/data
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 100Gi
