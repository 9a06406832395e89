{{- if .Values.rescueClaim -}}
apiVersion: v1
kind: Pod
metadata:
  # The name follows the claim, because a pod's volumes are immutable.
  name: rescue-{{ .Values.rescueClaim }}
  namespace: {{ quote .Release.Namespace }}
spec:
  {{- include "kvorum.pod" . | nindent 2 }}
  terminationGracePeriodSeconds: 1
  containers:
    - name: rescue
      {{- include "kvorum.container" . | nindent 6 }}
      args: [sleep, infinity]
      volumeMounts:
        - {name: claim, mountPath: /volume}
  volumes:
    - name: claim
      persistentVolumeClaim: {claimName: {{ .Values.rescueClaim }}}
{{- end }}
