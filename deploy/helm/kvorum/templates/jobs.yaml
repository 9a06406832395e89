{{- /* These Jobs are not hooks, because with --wait Helm runs hooks only after the pods are ready. */}}

{{- /* Takes the root context, the endpoints, the container's arguments, and the sources of the passwords. */}}
{{- define "kvorum.jobSpec" -}}
{{- $root := first . }}
{{- $own := deepCopy ($root.Values.jobs | default dict) }}
{{- $_ := set $own "resources" ($own.resources | default (dict "requests" (dict "cpu" "50m" "memory" "64Mi"))) }}
{{- $labels := dict "app.kubernetes.io/name" (print (include "kvorum.name" $root) "-setup") }}
{{- $variables := list (dict "name" "KVORUM_ENDPOINTS" "value" (index . 1)) (dict "name" "KVORUM_TIMEOUT" "value" "10m") }}
{{- $mounts := list }}
{{- $volumes := list }}
{{- if $root.Values.tls.enabled }}
{{- $variables = append $variables (dict "name" "KVORUM_TLS_DIRECTORY" "value" "/etc/kvorum-admin-tls") }}
{{- $mounts = append $mounts (dict "name" "admin-tls" "mountPath" "/etc/kvorum-admin-tls" "readOnly" true) }}
{{- $volumes = include "kvorum.tlsVolume" (list $root "admin") | fromYamlArray }}
{{- end }}
{{- with last . }}
{{- $mounts = append $mounts (dict "name" "passwords" "mountPath" "/etc/kvorum-passwords" "readOnly" true) }}
{{- $volumes = append $volumes (dict "name" "passwords" "projected" (dict "sources" . "defaultMode" 0440)) }}
{{- end -}}
backoffLimit: 20
template:
  metadata:
    {{- include "kvorum.podMetadata" (list $own $labels) | nindent 4 }}
  spec:
    {{- include "kvorum.pod" $root | nindent 4 }}
    restartPolicy: OnFailure
    containers:
      - name: setup
        {{- include "kvorum.container" (list $root $own $variables) | nindent 8 }}
        args: {{- index . 2 | toYaml | nindent 10 }}
        volumeMounts: {{ toJson $mounts }}
    volumes: {{ toJson $volumes }}
{{- end }}

{{- if and .Values.initialize .Release.IsInstall .Values.replicas }}
{{- $endpoints := include "kvorum.addresses" (list . .Values.replicas ":7400") }}
---
apiVersion: batch/v1
kind: Job
{{ include "kvorum.metadata" (list . "-init") }}
spec:
  {{- include "kvorum.jobSpec" (list . $endpoints (list "kvorumctl" "cluster" "init" "--if-needed") (list)) | nindent 2 }}
{{- end }}

{{- /* This Job also runs without tenants, to unbind the users of the last one. */}}
{{- if and (.Values.etcd).enabled .Values.replicas }}
{{- /* Each tenant and user has its own arguments, because Linux limits one argument to 128 KiB. */}}
{{- $arguments := list "sh" "-c" (.Files.Get "apply-tenants.sh") "apply-tenants.sh" }}
{{- $passwords := list }}
{{- range $name, $tenant := .Values.etcd.tenants }}
{{- $limits := include "kvorum.tenantLimits" $tenant | fromYaml }}
{{- $flags := printf "--max-bytes=%dMiB --max-history-bytes=%dMiB --max-leases=%d" (int $limits.keys) (int $limits.history) (int $limits.leases) }}
{{- with $tenant.port }}{{ $flags = print $flags " --port=" . }}{{ end }}
{{- $arguments = concat $arguments (list $name $flags) }}
{{- range $tenant.users }}
{{- $access := .readOnly | default false | ternary "--read-only" "--read-write" }}
{{- $access = print $access (.root | default false | ternary " --root" " --no-root") }}
{{- with .passwordSecret }}
{{- $file := toString (len $passwords) }}
{{- $access = print $access " --password-file=/etc/kvorum-passwords/" $file }}
{{- $item := dict "key" (.key | default "password") "path" $file }}
{{- $passwords = append $passwords (dict "secret" (dict "name" (tpl .name $) "items" (list $item))) }}
{{- else }}
{{- $access = print $access " --no-password" (eq .name "ANONYMOUS" | ternary "" " --certificate") }}
{{- end }}
{{- if $tenant.keepAnonymous }}{{ $access = print $access " --allow-anonymous" }}{{ end }}
{{- $arguments = concat $arguments (list (print $name " User:" .name) $access) }}
{{- end }}
{{- end }}
{{- $spec := include "kvorum.jobSpec" (list . (print (include "kvorum.name" .) ":7400") $arguments $passwords) }}
---
# A Job runs once, so each revision of the release has its own. Argo CD always renders revision 1, and replaces the Job.
apiVersion: batch/v1
kind: Job
{{ include "kvorum.metadata" (list . (printf "-tenants-%d" .Release.Revision) (dict "app.kubernetes.io/component" "tenants")) }}
  annotations:
    argocd.argoproj.io/sync-options: Force=true,Replace=true
spec:
  {{- $spec | nindent 2 }}
{{- end }}
