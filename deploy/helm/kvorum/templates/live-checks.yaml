{{- /* Refuses values that would harm the live cluster. These checks render nothing, and find nothing under `helm template`. */}}
{{- $name := include "kvorum.name" . }}
{{- if and .Values.networkPolicy.enabled (not (hasKey .Values.networkPolicy "clients")) }}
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
{{- /* A StatefulSet mounts any claim that has the right name, and claims outlive their chart. */}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- $owner := dig "metadata" "labels" "app.kubernetes.io/name" $name $claim }}
{{- if ne $owner $name }}
{{- fail (printf "The claim data-%s-0 belongs to %s, and the controllers would mount it. Choose another nameOverride, and keep the old address with the tenant's serviceName." $name $owner) }}
{{- end }}
