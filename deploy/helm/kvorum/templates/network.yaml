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
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: {{ include "kvorum.name" . }}-backup
      ports: [{port: clients}]
    {{- range $port, $peers := omit .Values.networkPolicy "enabled" }}
    {{- /* A rule without peers would admit all traffic. */}}
    {{- if $peers }}
    - from: {{ toJson $peers }}
      ports: [{port: {{ $port }}}]
    {{- end }}
    {{- end }}
{{- end }}
