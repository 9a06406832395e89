{{- define "kvorum.controllerVariables" -}}
{{- $domain := printf "%s.svc.%s" .Release.Namespace .Values.clusterDomain -}}
- {name: POD_SERVICES, value: {{ include "kvorum.pods" . }}}
- {name: KVORUM_BASE_ID, value: "{{ int .Values.firstNodeId }}"}
- name: KVORUM_QUORUM_BOOTSTRAP_SERVERS
  value: {{ include "kvorum.addresses" (list . (max 5 .Values.replicas) (printf ".%s:7401" $domain)) }}
{{- if .Values.kafka.enabled }}
- {name: KVORUM_KAFKA_LISTENER, value: "0.0.0.0:9093"}
{{- end }}
{{- if (.Values.etcd).enabled }}
- {name: KVORUM_ETCD_LISTENER, value: "0.0.0.0:2379"}
{{- end }}
{{- if include "kvorum.tenantPorts" . | fromJson }}
- {name: KVORUM_ETCD_TENANT_PORTS, value: "2401-3400"}
{{- end }}
{{- if .Values.tls.enabled }}
# This makes kvorumctl act as admin in `kubectl exec`. A controller's key already gives full control.
- {name: KVORUM_TLS_DIRECTORY, value: /etc/kvorum-admin-tls}
- {name: KVORUM_CONTROLLER_PRINCIPAL, value: "User:controller"}
- {name: KVORUM_AUTHORIZATION, value: "on"}
- {name: KVORUM_SUPER_USERS, value: "User:admin"}
{{- end }}
{{- end }}

{{- /* The variables that extraEnv can replace, by their names. */}}
{{- define "kvorum.controllerDefaults" -}}
# The web UI has no login, and shares its port with the metrics.
KVORUM_HTTP_PAGE: {value: "false"}
{{- $resources := include "kvorum.withoutEmpty" (include "kvorum.resources" . | fromJson) | fromJson }}
{{- if and (.Values.etcd).enabled ($resources.requests).memory (not ($resources.limits).memory) }}
# Without a limit, the guard of the tenants' memory would plan with the whole node, and the kubelet would evict the pod.
KVORUM_MEMORY_BYTES: {valueFrom: {resourceFieldRef: {resource: requests.memory}}}
{{- end }}
{{- end }}

{{- $selector := include "kvorum.selector" . | fromYaml }}
{{- $variables := include "kvorum.controllerVariables" . | fromYamlArray }}
{{- $defaults := include "kvorum.controllerDefaults" . | fromYaml }}
{{- range .Values.extraEnv }}{{ $_ := unset $defaults .name }}{{ end }}
{{- range $name, $source := $defaults }}{{ $variables = append $variables (set $source "name" $name) }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "kvorum.metadata" (list . "") }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "kvorum.name" . }}-controllers
  # OrderedReady would block a cold start, because no pod is ready until a majority runs.
  podManagementPolicy: Parallel
  # With a partition, `kubectl rollout status` counts the updated pods. Otherwise it can return early for adopted pods.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      {{- include "kvorum.podMetadata" (list .Values $selector) | nindent 6 }}
    spec:
      {{- include "kvorum.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      topologySpreadConstraints:
        {{- range .Values.topologySpreadConstraints }}
        - {{ set (deepCopy .) "labelSelector" (.labelSelector | default (dict "matchLabels" $selector)) | toJson }}
        {{- end }}
      containers:
        - name: kvorumd
          {{- include "kvorum.container" (list . (omit .Values "resources") $variables) | nindent 10 }}
          # Settings are flags, so they override the variables, and a mistake cannot reach a pod of the old revision.
          args:
            - statefulset
            {{- if .Values.tls.enabled }}
            - --tls-directory=/etc/kvorum-tls
            {{- end }}
            {{- include "kvorum.settings" . | trim | nindent 12 }}
          ports:
            - {name: clients, containerPort: 7400}
            - {name: controllers, containerPort: 7401}
            - {name: http, containerPort: 7402}
            {{- if .Values.kafka.enabled }}
            - {name: kafka, containerPort: 9093}
            {{- end }}
            {{- if (.Values.etcd).enabled }}
            - {name: etcd, containerPort: 2379}
            {{- end }}
          # A controller verifies its log before it listens.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          # Only voters are ready, because the disruption budget and rollouts count ready pods.
          readinessProbe:
            httpGet: {path: /voterz, port: http}
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Services send connections to a deleted pod until every node's proxy has learned of the deletion, so it
          # keeps serving. The check follows, because a rollout can stop this pod although another one is down.
          lifecycle:
            preStop:
              exec: {command: [sh, -c, "sleep {{ int .Values.stopDelaySeconds }} && exec kvorumd check stop --wait"]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kvorum}
      {{- if .Values.tls.enabled }}
            - {name: controller-tls, mountPath: /etc/kvorum-tls, readOnly: true}
            - {name: admin-tls, mountPath: /etc/kvorum-admin-tls, readOnly: true}
      volumes:
        {{- include "kvorum.tlsVolume" (list . "controller") | nindent 8 }}
        {{- include "kvorum.tlsVolume" (list . "admin") | nindent 8 }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "kvorum.claim" .Values.storage | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "kvorum.metadata" (list . "") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ toJson $selector }}
