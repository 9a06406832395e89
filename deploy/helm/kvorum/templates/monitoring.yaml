{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "kvorum.metadata" (list . "" .Values.monitoring.labels) }}
spec:
  selector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.monitoring.interval }}
      {{- if not (contains "kvorum" (include "kvorum.name" .)) }}
      # The alerts select jobs that have kvorum in their name.
      relabelings:
        - {targetLabel: job, replacement: {{ .Release.Namespace }}/{{ include "kvorum.name" . }}-kvorum}
      {{- end }}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "kvorum.metadata" (list . "" .Values.monitoring.labels) }}
spec:
  {{- .Files.Get "alerts.yaml" | nindent 2 }}
{{- end }}
