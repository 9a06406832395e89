{{- /* Refuses values that would harm the live cluster. These checks render nothing, and find nothing under `helm template`. */}}
{{- $name := include "kvorum.name" . }}
{{- if and .Values.networkPolicy.enabled (not (kindIs "slice" .Values.networkPolicy.clients)) }}
{{- $peers := include "kvorum.clientPeers" . | fromJsonArray }}
{{- $kept := include "kvorum.ownPeers" . | fromJsonArray }}
{{- $kept = append $kept (dict "podSelector" (dict "matchLabels" (include "kvorum.selector" . | fromYaml))) }}
{{- range $peers }}
{{- /* A peer in all namespaces includes the same peer in this one. */}}
{{- $kept = concat $kept (list . (omit . "namespaceSelector")) }}
{{- end }}
{{- $lost := list }}
{{- range ((lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace $name).spec).ingress }}
{{- $rule := . }}
{{- range .ports }}
{{- if eq (toString .port) "clients" }}
{{- range $rule.from }}{{ if not (has . $kept) }}{{ $lost = append $lost . }}{{ end }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- if $lost }}
{{- fail (printf "The default of networkPolicy.clients would close port 7400 to pods that reach it now. To keep them, add --set-json 'networkPolicy.clients=%s'. To use the default, add --set-json 'networkPolicy.clients=%s'." (toJson $lost) (toJson $peers)) }}
{{- end }}
{{- end }}
