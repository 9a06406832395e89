{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "kvorum.metadata" (list . "") }}
spec:
  podSelector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "kvorum.selector" . | nindent 14 }}
    - from: {{ include "kvorum.ownPeers" . }}
      ports: [{port: clients}]
    {{- $lists := pick .Values.networkPolicy "http" "kafka" }}
    {{- $_ := set $lists "clients" (include "kvorum.clientPeers" . | fromJsonArray) }}
    {{- if (.Values.etcd).enabled }}
    {{- $_ := set $lists "etcd" .Values.networkPolicy.etcd }}
    {{- range $port, $tenant := include "kvorum.tenantPorts" . | fromJson }}
    {{- $_ := set $lists $port (dig "clients" $lists.etcd $tenant) }}
    {{- end }}
    {{- end }}
    {{- range $port, $peers := $lists }}
    {{- /* A rule without peers would admit all traffic. */}}
    {{- if $peers }}
    - from: {{ toJson $peers }}
      ports: [{port: {{ $port }}}]
    {{- end }}
    {{- end }}
{{- end }}
