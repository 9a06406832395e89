{{- /* Rejects the values for which the schema cannot give a clear message. */}}
{{- $name := include "kvorum.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$" $name) }}
{{- fail (printf "%q is not a valid name. Set fullnameOverride to at most 40 lowercase letters, digits and hyphens, with a letter first." $name) }}
{{- end }}
{{- range $key, $_ := .Values.settings }}
{{- if regexMatch "^(data-dir|node-id|observer|tls-directory|(client|controller|http|kafka)-(listener|advertised))$" $key }}
{{- fail (printf "The chart controls %s. Remove it from settings." $key) }}
{{- end }}
{{- end }}
{{- with .Values.tls }}
{{- if and (not .enabled) (or .issuerRef .existingSecrets .extraDnsNames) }}
{{- fail "The tls values have no effect without tls.enabled=true. Set it, or remove them." }}
{{- end }}
{{- if and .existingSecrets (or .issuerRef .extraDnsNames) }}
{{- fail "No certificate is issued with tls.existingSecrets. Remove tls.issuerRef and tls.extraDnsNames." }}
{{- end }}
{{- end }}
