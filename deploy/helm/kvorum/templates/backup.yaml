{{- if .Values.backup.enabled }}
{{- $name := include "kvorum.name" . }}
{{- $labels := dict "app.kubernetes.io/name" (print $name "-backup") }}
{{- $variables := list (dict "name" "KVORUM_ENDPOINTS" "value" (print $name ":7400")) }}
{{- if .Values.tls.enabled }}
{{- $variables = append $variables (dict "name" "KVORUM_TLS_DIRECTORY" "value" "/etc/kvorum-admin-tls") }}
{{- end -}}
apiVersion: batch/v1
kind: CronJob
{{ include "kvorum.metadata" (list . "-backup") }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          {{- include "kvorum.podMetadata" (list .Values.backup $labels) | nindent 10 }}
        spec:
          {{- include "kvorum.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "kvorum.container" (list . .Values.backup $variables) | nindent 14 }}
              args: [backup.sh, /backups]
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- if .Values.tls.enabled }}
                - {name: admin-tls, mountPath: /etc/kvorum-admin-tls, readOnly: true}
                {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ $name }}-backups}
            {{- if .Values.tls.enabled }}
            {{- include "kvorum.tlsVolume" (list . "admin") | nindent 12 }}
            {{- end }}
---
apiVersion: v1
kind: PersistentVolumeClaim
{{ include "kvorum.metadata" (list . "-backups") }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  {{- include "kvorum.claim" .Values.backup.storage | nindent 2 }}
{{- end }}
