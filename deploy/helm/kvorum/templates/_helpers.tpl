{{/* No object depends on hooks, lookups or random values, because tools such as Argo CD only render the templates. */}}

{{- define "kvorum.name" -}}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride }}
{{- else if .Values.nameOverride }}
{{- .Release.Name }}-{{ .Values.nameOverride }}
{{- else }}
{{- .Release.Name }}
{{- end }}
{{- end }}

{{/* A StatefulSet's selector is immutable, so these labels must never change. */}}
{{- define "kvorum.selector" -}}
app.kubernetes.io/name: {{ include "kvorum.name" . }}
app.kubernetes.io/component: controller
{{- end }}

{{/* The labels of all objects except pods, which would otherwise restart for each version of the chart. */}}
{{- define "kvorum.labels" -}}
app.kubernetes.io/name: {{ include "kvorum.name" . | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "kvorum-%s" .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." }}
{{- end }}

{{/* Takes the root context, the suffix of the name, and optionally more labels. */}}
{{- define "kvorum.metadata" -}}
{{- $root := first . -}}
{{- $more := slice . 2 | first | default dict -}}
metadata:
  name: {{ include "kvorum.name" $root }}{{ index . 1 }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels: {{ merge (dict) $more (include "kvorum.labels" $root | fromYaml) | toJson }}
{{- end }}

{{/* Takes a pod's values, and the labels that the chart needs, which take precedence. */}}
{{- define "kvorum.podMetadata" -}}
labels: {{ merge (dict) (last .) ((first .).podLabels | default dict) | toJson }}
{{- with (first .).podAnnotations }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Lists the flags for the value `settings`. */}}
{{- define "kvorum.settings" -}}
{{- /* Helm reads a key without entries as null, and then deletes its defaults. */}}
{{- $settings := kindIs "map" .Values.settings | ternary .Values.settings (dict "auto-join" true) }}
{{- range $key, $value := $settings }}
{{- if and (ne (toJson $value) "null") (ne (print $key "=" $value) "auto-join=") }}
{{- $text := kindIs "string" $value | ternary $value (toJson $value) }}
{{- if and (eq $key "super-users") $.Values.tls.enabled (not (splitList ";" $text | has "User:admin")) }}
{{- $text = list "User:admin" $text | compact | join ";" }}
{{- end }}
- {{ printf "--%s=%s" $key $text | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "kvorum.serviceAccount" -}}
{{- with .Values.serviceAccount }}
{{- if .name }}{{ .name }}{{ else if .create }}{{ include "kvorum.name" $ }}{{ end }}
{{- end }}
{{- end }}

{{- define "kvorum.image" -}}
{{- $image := .Values.image }}
{{- /* As in Docker, the first part of a name is a registry if it has a dot or a port, or is localhost. */}}
{{- if not (regexMatch "^([^/]*[.:][^/]*|localhost)/" $image.repository) }}
{{- with (.Values.global).imageRegistry | default $image.registry }}{{ trimSuffix "/" . }}/{{ end }}
{{- end }}
{{- $image.repository }}:{{ $image.tag | default .Chart.AppVersion }}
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

{{/* Returns a map as JSON, without its empty strings at any depth. Helm 4.2 ignores a parent chart's nulls, so "" removes a default. */}}
{{- define "kvorum.withoutEmpty" -}}
{{- $kept := dict }}
{{- range $key, $value := . }}
{{- if kindIs "map" $value }}
{{- $_ := set $kept $key (include "kvorum.withoutEmpty" $value | fromJson) }}
{{- else if not (has (toJson $value) (list `""` "null")) }}
{{- $_ := set $kept $key $value }}
{{- end }}
{{- end }}
{{- toJson $kept }}
{{- end }}

{{/* Takes a value of etcd.tenants, and returns its limits with the defaults. Sizes are in MiB. */}}
{{- define "kvorum.tenantLimits" -}}
{{- $keys := .maxBytes | default "256Mi" }}
{{- range $name, $size := dict "keys" $keys "history" (.maxHistoryBytes | default $keys) }}
{{ $name }}: {{ mul (regexFind "[0-9]+" $size) (contains "G" $size | ternary 1024 1) }}
{{- end }}
leases: {{ .maxLeases | default 100000 | int }}
{{- end }}

{{/* Returns the tenants that have a port of their own as a JSON object, by the number of that port. */}}
{{- define "kvorum.tenantPorts" -}}
{{- $ports := dict }}
{{- range $key, $tenant := (.Values.etcd).tenants }}
{{- if regexMatch "^[0-9]+$" (toString $tenant.port) }}
{{- if hasKey $ports (toString $tenant.port) }}
{{- fail (printf "Two tenants have the port %v. Change that of tenant %s." $tenant.port $key) }}
{{- end }}
{{- $_ := set $ports (toString $tenant.port) $tenant }}
{{- else if hasKey $tenant "clients" }}
{{- fail (printf "The clients of tenant %s have no effect without a port of its own. Give it a numeric port, or use networkPolicy.etcd." $key) }}
{{- end }}
{{- end }}
{{- toJson $ports }}
{{- end }}

{{/* Returns the tenants that have their own Service as a JSON object, by the name of that Service. */}}
{{- define "kvorum.tenantServices" -}}
{{- $services := dict }}
{{- $name := include "kvorum.name" . }}
{{- range $key, $tenant := (.Values.etcd).tenants }}
{{- with $tenant.serviceName | default (regexMatch "^[0-9]+$" (toString $tenant.port) | ternary (print $name "-" $key) "") }}
{{- $service := tpl . $ }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$" $service) }}
{{- fail (printf "%q is not a valid name. Set the serviceName of tenant %s to at most 63 lowercase letters, digits and hyphens, with a letter first." $service $key) }}
{{- end }}
{{- if or (hasKey $services $service) (regexMatch (printf "^%s(-[0-9]|-controllers)?$" $name) $service) }}
{{- fail (printf "The chart already has a Service named %s. Change the serviceName of tenant %s." $service $key) }}
{{- end }}
{{- $_ := set $services $service $tenant }}
{{- end }}
{{- end }}
{{- toJson $services }}
{{- end }}

{{/* Returns a controller's resources as JSON. A full tenant needs 2.5 times its keys and 1.25 times its history. */}}
{{- define "kvorum.resources" -}}
{{- $resources := deepCopy (.Values.resources | default dict) }}
{{- if and (.Values.etcd).enabled (eq (toString ($resources.requests).memory) "512Mi") (not ($resources.limits).memory) }}
{{- $memory := 512 }}
{{- range .Values.etcd.tenants | default (dict "default" (dict)) }}
{{- $limits := include "kvorum.tenantLimits" . | fromYaml }}
{{- $memory = add $memory (div (add (mul $limits.keys 10) (mul $limits.history 5)) 4) }}
{{- end }}
{{- $_ := set $resources.requests "memory" (printf "%dMi" $memory) }}
{{- end }}
{{- toJson $resources }}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "kvorum.pod" -}}
automountServiceAccountToken: {{ (.Values.serviceAccount).automount | default false }}
{{- with include "kvorum.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
enableServiceLinks: false
securityContext: {{ include "kvorum.withoutEmpty" .Values.podSecurityContext }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- $secrets := .Values.image.pullSecrets | default list }}
{{- range (.Values.global).imagePullSecrets }}
{{- if kindIs "map" . }}{{ $secrets = append $secrets .name }}{{ else }}{{ $secrets = append $secrets . }}{{ end }}
{{- end }}
{{- with uniq $secrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. Takes the root context, the pod's values, and the chart's variables. */}}
{{- define "kvorum.container" -}}
{{- $root := first . }}
{{- $own := index . 1 }}
{{- $variables := last . }}
{{- range $extra := $own.extraEnv }}
{{- range $variables }}
{{- if eq .name $extra.name }}{{ fail (printf "%s is already set. Remove it from extraEnv." .name) }}{{ end }}
{{- end }}
{{- $variables = append $variables $extra }}
{{- end -}}
image: {{ include "kvorum.image" $root | quote }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
resources: {{ include "kvorum.withoutEmpty" ($own.resources | default (include "kvorum.resources" $root | fromJson)) }}
{{- with $variables }}
env: {{- toYaml . | nindent 2 }}
{{- end }}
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
