{{- /* Every port declares plain TCP, because a service mesh that detects HTTP/2 can repeat a write. */ -}}
# Leads to any ready controller.
apiVersion: v1
kind: Service
{{ include "kvorum.metadata" (list . "") }}
spec:
  selector:
    {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - {name: clients, port: 7400, targetPort: clients, appProtocol: tcp}
    {{- if (.Values.etcd).enabled }}
    - {name: etcd, port: 2379, targetPort: etcd, appProtocol: tcp}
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
    - {name: clients, port: 7400, targetPort: clients, appProtocol: tcp}
    - {name: controllers, port: 7401, targetPort: controllers, appProtocol: tcp}
    {{- if (.Values.etcd).enabled }}
    - {name: etcd, port: 2379, targetPort: etcd, appProtocol: tcp}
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
    - {name: clients, port: 7400, appProtocol: tcp}
    - {name: controllers, port: 7401, appProtocol: tcp}
    - {name: kafka, port: 9093, appProtocol: tcp}
    - {name: etcd, port: 2379, appProtocol: tcp}
    {{- /* The member list of a tenant names its port on these Services. */}}
    {{- range $port, $_ := $tenantPorts }}
    - {name: etcd-{{ $port }}, port: {{ $port }}, appProtocol: tcp}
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
    - {name: client, port: 2379, targetPort: {{ hasKey $tenantPorts (toString $tenant.port) | ternary $tenant.port "etcd" }}, appProtocol: tcp}
{{- end }}
