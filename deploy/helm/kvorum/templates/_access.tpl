{{/* These templates decide who reaches port 7400, which serves backups with the values of all tenants. */}}

{{/* Returns "true" if the controllers enforce ACLs. */}}
{{- define "kvorum.enforcesAcls" -}}
{{- /* YAML reads an unquoted `on` as true. */}}
{{- if and .Values.tls.enabled (has (toJson (.Values.settings).authorization) (list "null" "true" `"on"`)) }}true{{ end }}
{{- end }}

{{/* Returns "true" if a tenant has a user with a password or a certificate, and ACLs do not protect its data. */}}
{{- define "kvorum.exposesTenants" -}}
{{- $hasCredentials := false }}
{{- range (.Values.etcd).tenants }}
{{- range .users }}{{ if ne .name "ANONYMOUS" }}{{ $hasCredentials = true }}{{ end }}{{ end }}
{{- end }}
{{- if and $hasCredentials (not (include "kvorum.enforcesAcls" .)) }}true{{ end }}
{{- end }}

{{/* Returns the peers of the chart's own pods, other than the controllers, as JSON. */}}
{{- define "kvorum.ownPeers" -}}
{{- $peers := list }}
{{- range list "backup" "setup" "rescue" }}
{{- $labels := dict "app.kubernetes.io/name" (print (include "kvorum.name" $) "-" .) }}
{{- $peers = append $peers (dict "podSelector" (dict "matchLabels" $labels)) }}
{{- end }}
{{- toJson $peers }}
{{- end }}

{{/* Returns networkPolicy.clients or its default, as JSON. */}}
{{- define "kvorum.clientPeers" -}}
{{- $labelled := dict "podSelector" (dict "matchLabels" (dict "kvorum-client" "true")) }}
{{- if hasKey .Values.networkPolicy "clients" }}
{{- .Values.networkPolicy.clients | default list | toJson }}
{{- else if include "kvorum.exposesTenants" . -}}
[]
{{- else if and .Values.tls.enabled (not (has (get (.Values.settings | default dict) "tls-mode") (list "allow" "prefer"))) }}
{{- set $labelled "namespaceSelector" (dict) | list | toJson }}
{{- else }}
{{- list $labelled | toJson }}
{{- end }}
{{- end }}

{{/* Returns "true" if only the chart's own pods reach port 7400. */}}
{{- define "kvorum.isIsolated" -}}
{{- if and .Values.networkPolicy.enabled (eq (include "kvorum.clientPeers" .) "[]") }}true{{ end }}
{{- end }}
