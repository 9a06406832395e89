{{/* The templates use no hooks, lookups or random values, because tools such as Argo CD only render them. */}}

{{- define "kvorum.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* A StatefulSet's selector is immutable, so these labels must equal those in deploy/kubernetes. */}}
{{- define "kvorum.selector" -}}
app.kubernetes.io/name: {{ include "kvorum.name" . }}
app.kubernetes.io/component: controller
{{- end }}

{{/* Takes the root context and the suffix of the name. It ends with the labels, so a caller can append more. */}}
{{- define "kvorum.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ include "kvorum.name" $root }}{{ last . }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels:
    app.kubernetes.io/name: {{ include "kvorum.name" $root }}
{{- end }}

{{/*
Lists the pods that have a Service, separated by spaces. There are at least five, so that scaling up to five changes
neither the pod template nor the certificate.
*/}}
{{- define "kvorum.pods" -}}
{{- range until (int (max 5 .Values.replicas)) }}{{ if . }} {{ end }}{{ include "kvorum.name" $ }}-{{ . }}{{ end }}
{{- end }}

{{/* Takes the root context, a number of controllers, and the text that follows each one's name. */}}
{{- define "kvorum.addresses" -}}
{{- range until (int (index . 1)) }}{{ if . }},{{ end }}{{ include "kvorum.name" (first $) }}-{{ . }}{{ last $ }}{{ end }}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "kvorum.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "kvorum.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Takes the root context, and "controller" or "admin". */}}
{{- define "kvorum.tlsVolume" -}}
{{- $issued := printf "%s-%s-tls" (include "kvorum.name" (first .)) (last .) -}}
- name: {{ last . }}-tls
  secret:
    secretName: {{ get (first .).Values.tls.existingSecrets (last .) | default $issued }}
    defaultMode: 0440
{{- end }}

{{/* Takes a `storage` value. */}}
{{- define "kvorum.claim" -}}
accessModes: [ReadWriteOnce]
resources:
  requests: {storage: {{ .size }}}
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
