{{- if .Values.rescueClaim }}
{{- $own := .Values.rescue | default dict }}
{{- $labels := dict "app.kubernetes.io/name" (print (include "kvorum.name" .) "-rescue") -}}
apiVersion: v1
kind: Pod
metadata:
  # The name follows the claim, because a pod's volumes are immutable.
  name: rescue-{{ .Values.rescueClaim }}
  namespace: {{ quote .Release.Namespace }}
  {{- include "kvorum.podMetadata" (list $own $labels) | nindent 2 }}
spec:
  {{- include "kvorum.pod" . | nindent 2 }}
  terminationGracePeriodSeconds: 1
  containers:
    - name: rescue
      {{- include "kvorum.container" (list . $own (list)) | nindent 6 }}
      args: [sleep, infinity]
      volumeMounts:
        - {name: claim, mountPath: /volume}
  volumes:
    - name: claim
      persistentVolumeClaim: {claimName: {{ .Values.rescueClaim }}}
{{- end }}
