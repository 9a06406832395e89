# Leads to any ready controller.
apiVersion: v1
kind: Service
{{ include "kvorum.metadata" (list . "") }}
spec:
  selector:
    {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - {name: clients, port: 7400, targetPort: clients}
    {{- if (.Values.etcd).enabled }}
    - {name: etcd, port: 2379, targetPort: etcd}
    {{- end }}
---
# Gives the pods their host names.
apiVersion: v1
kind: Service
{{ include "kvorum.metadata" (list . "-controllers") }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - {name: clients, port: 7400, targetPort: clients}
    - {name: controllers, port: 7401, targetPort: controllers}
    {{- if (.Values.etcd).enabled }}
    - {name: etcd, port: 2379, targetPort: etcd}
    {{- end }}
{{- $tenantPorts := include "kvorum.tenantPorts" . | fromJson }}
{{- range $ordinal, $pod := include "kvorum.pods" . | splitList " " }}
---
# Leads to one controller, even if it is not ready. The address outlives the pod, so cached DNS answers stay valid.
apiVersion: v1
kind: Service
{{ include "kvorum.metadata" (list $ (printf "-%d" $ordinal)) }}
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - {name: clients, port: 7400}
    - {name: controllers, port: 7401}
    - {name: kafka, port: 9093}
    - {name: etcd, port: 2379}
    {{- /* The member list of a tenant names its port on these Services. */}}
    {{- range $port, $_ := $tenantPorts }}
    - {name: etcd-{{ $port }}, port: {{ $port }}}
    {{- end }}
{{- end }}
{{- range $service, $tenant := include "kvorum.tenantServices" . | fromJson }}
---
# Leads the clients of one tenant to any ready controller.
apiVersion: v1
kind: Service
metadata:
  name: {{ $service }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "kvorum.labels" $ | nindent 4 }}
spec:
  selector:
    {{- include "kvorum.selector" $ | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: {{ hasKey $tenantPorts (toString $tenant.port) | ternary $tenant.port "etcd" }}}
{{- end }}
