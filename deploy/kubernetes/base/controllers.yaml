apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvorum
  labels: &labels
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: controller
spec:
  replicas: 3
  serviceName: kvorum-controllers
  # OrderedReady would block a cold start, because no pod is ready until a majority runs.
  podManagementPolicy: Parallel
  # A RollingUpdate of parallel pods restarts a controller even while another one is down, which loses the
  # majority. Run rollout.sh after each change instead.
  updateStrategy:
    type: OnDelete
    # Clears the default that the API server stored for earlier manifests, which OnDelete does not allow.
    rollingUpdate: null
  minReadySeconds: 10
  # An emptied disk has forgotten its votes: no claim goes by itself.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      # The leadership is handed over on SIGTERM.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: *labels
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
      containers:
        - name: kvorumd
          image: kvorum
          imagePullPolicy: IfNotPresent
          args: [statefulset]
          env:
            - name: KVORUM_CONFIG
              value: /etc/kvorum/kvorumd.toml
            - name: POD_SERVICES
              value: kvorum-0 kvorum-1 kvorum-2 kvorum-3 kvorum-4
          ports:
            - name: clients
              containerPort: 7400
            - name: controllers
              containerPort: 7401
            - name: http
              containerPort: 7402
          # The log is verified whole before anything listens.
          startupProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          # Only voters are ready, because the disruption budget counts ready pods.
          readinessProbe:
            httpGet:
              path: /voterz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
          # Never asks for a leader: without one, a restart would only take away who is left.
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            # Its data lies in a folder below: the volume's root is writable to the group.
            - name: data
              mountPath: /var/lib/kvorum
            - name: settings
              mountPath: /etc/kvorum
      volumes:
        - name: settings
          configMap:
            name: kvorum
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
