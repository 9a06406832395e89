# docs/operations/kubernetes.md has the runbooks.

# The name of all resources, and their label app.kubernetes.io/name. The default is the release's name.
fullnameOverride: ""
clusterDomain: cluster.local

image:
  repository: kvorum
  tag: "" # the default is the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of secrets

# The number of controllers: 1, 3, 5 or 7, or 0 to stop them. Remove voters before you lower it.
replicas: 3
# The node id of pod 0. Do not change it after the installation.
firstNodeId: 1

# Settings of all controllers, such as {log-level: debug}. deploy/kvorumd.toml explains each key.
settings: {}

# Kubernetes does not allow a change of these two after the installation.
storage:
  size: 10Gi
  className: "" # the default is the cluster's

resources:
  requests: {cpu: 500m, memory: 512Mi}

# A pod delays its stop for at most this time while the quorum would fail without it.
terminationGracePeriodSeconds: 120

podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 7400
  runAsGroup: 7400
  fsGroup: 7400
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
# The chart adds the controllers' labelSelector to each constraint that has none. Tainted nodes count, so on most
# clusters the first constraint needs a node for each controller.
topologySpreadConstraints:
  - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}
  - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}

# Mutual TLS and ACLs. By default, cert-manager issues the certificates from a private CA in the namespace.
tls:
  enabled: false
  # Use this issuer instead of the private CA, such as {kind: ClusterIssuer, name: company}. It must provide ca.crt.
  issuerRef: {}
  extraDnsNames: []
  # Use these secrets instead of cert-manager, such as {controller: a, admin: b}. Each has tls.crt, tls.key and ca.crt.
  existingSecrets: {}

# Opens port 9093 for Kafka brokers.
kafka:
  enabled: false

# Each list holds the peers that can reach a port. With an empty list, only the chart's own pods can.
networkPolicy:
  enabled: true
  clients:
    - namespaceSelector: {}
      podSelector: {matchLabels: {kvorum-client: "true"}}
  http:
    - namespaceSelector: {}
      podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}
  kafka:
    - podSelector: {matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/component: broker}}

# These resources need the Prometheus operator.
monitoring:
  podMonitor: false
  alerts: false
  interval: 15s
  labels: {} # by which your Prometheus selects them

# Saves backups to a claim that outlives the release. deploy/backup.sh says which are kept.
backup:
  enabled: false
  schedule: "17 * * * *"
  storage:
    size: 10Gi
    className: ""

# Starts the pod rescue-CLAIM, which mounts this claim at /volume, for a recovery or a restore.
rescueClaim: ""
