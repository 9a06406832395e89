{{- /* Rejects the values for which the schema cannot give a clear message. */}}
{{- $name := include "kvorum.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$" $name) }}
{{- fail (printf "%q is not a valid name. Set fullnameOverride to at most 40 lowercase letters, digits and hyphens, with a letter first." $name) }}
{{- end }}
{{- /* A conflict is refused instead of resolved, because a new name would give an existing installation empty volumes. */}}
{{- $parents := splitList "/charts/" .Template.BasePath | initial }}
{{- if and $parents (not .Values.fullnameOverride) (not .Values.nameOverride) }}
{{- /* `helm create` names objects after the release alone if its name contains the chart's. A wrapper called kvorum has none. */}}
{{- range without $parents "kvorum" }}
{{- if contains . $name }}
{{- fail (printf "The chart %s probably names its objects %s too. Set %s.nameOverride=%s for a new installation, or %s.fullnameOverride=%s to keep an existing one." . $name $.Chart.Name $.Chart.Name $.Chart.Name $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* .Release is the only object that sibling charts share. */}}
{{- if and $parents (kindIs "map" .Release) }}
{{- $key := print "kvorum/" $name }}
{{- with get .Release $key }}
{{- fail (printf "The subcharts %s and %s are both named %s. Set nameOverride or fullnameOverride for the one that is not installed yet." . $.Chart.Name $name) }}
{{- end }}
{{- $_ := set .Release $key .Chart.Name }}
{{- end }}
{{- $fixed := "^(data-dir|node-id|observer|tls-directory|etcd-port-offset|(client|controller|http|kafka|etcd)-(listener|advertised))$" }}
{{- range $key, $_ := .Values.settings }}
{{- if regexMatch $fixed $key }}
{{- fail (printf "The chart controls %s. Remove it from settings." $key) }}
{{- end }}
{{- end }}
{{- range .Values.extraEnv }}
{{- if and (hasPrefix "KVORUM_" .name) (trimPrefix "KVORUM_" .name | lower | replace "_" "-" | regexMatch $fixed) }}
{{- fail (printf "The chart controls %s. Remove it from extraEnv." .name) }}
{{- end }}
{{- end }}
{{- if gt (add 5 .Values.stopDelaySeconds) (int .Values.terminationGracePeriodSeconds) }}
{{- fail "A controller needs time to stop. Set terminationGracePeriodSeconds to at least stopDelaySeconds plus 5." }}
{{- end }}
{{- with .Values.tls }}
{{- if and (not .enabled) (or .issuerRef .existingSecrets .extraDnsNames) }}
{{- fail "The tls values have no effect without tls.enabled=true. Set it, or remove them." }}
{{- end }}
{{- if and .existingSecrets (or .issuerRef .extraDnsNames) }}
{{- fail "No certificate is issued with tls.existingSecrets. Remove tls.issuerRef and tls.extraDnsNames." }}
{{- end }}
{{- end }}
{{- with .Values.etcd }}
{{- if and .enabled $.Values.kafka.enabled }}
{{- fail "etcd.enabled and kafka.enabled exclude each other. Install the chart twice." }}
{{- end }}
{{- if and .tenants (not .enabled) }}
{{- fail "etcd.tenants has no effect without etcd.enabled=true. Set it, or remove them." }}
{{- end }}
{{- $owners := dict }}
{{- range $tenant, $values := .tenants }}
{{- $hasOwnPort := ne (toString ($values.port | default "shared")) "shared" }}
{{- $isAnonymous := false }}
{{- $hasPassword := false }}
{{- range $values.users }}
{{- $isAnonymous = or $isAnonymous (eq .name "ANONYMOUS") }}
{{- $hasPassword = or $hasPassword (hasKey . "passwordSecret") }}
{{- /* Only the shared port and certificates need names that are unique in the cluster. */}}
{{- $key := and $hasOwnPort (or (hasKey . "passwordSecret") (eq .name "ANONYMOUS")) | ternary (print $tenant "\n" .name) .name }}
{{- if hasKey $owners $key }}
{{- fail (printf "The user %s is listed for the tenants %s and %s. A user can have only one, unless each has its own port and the user has a password or is ANONYMOUS." .name (get $owners $key) $tenant) }}
{{- end }}
{{- $_ := set $owners $key $tenant }}
{{- end }}
{{- if and $isAnonymous $hasPassword (not $values.keepAnonymous) }}
{{- fail (printf "The tenant %s lists ANONYMOUS, so its passwords keep no client out. Remove ANONYMOUS, or confirm it with etcd.tenants.%s.keepAnonymous=true." $tenant $tenant) }}
{{- end }}
{{- if and $isAnonymous $.Values.networkPolicy.enabled (regexMatch "^[0-9]+$" (toString $values.port)) (not (hasKey $values "clients")) }}
{{- fail (printf "Only the network policy protects the anonymous tenant %s. List the peers that may reach its port in etcd.tenants.%s.clients." $tenant $tenant) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* Kubernetes accepts a NetworkPolicy even if nothing enforces it, so only the operator can declare the network trusted. */}}
{{- $trust := toString (get (.Values.settings | default dict) "trusted-network") }}
{{- if and (include "kvorum.exposesTenants" .) (ne $trust "true") }}
{{- $who := include "kvorum.isIsolated" . | eq "true" | ternary "your network plugin enforces network policies" "you trust everything that can reach the port" }}
{{- fail (printf "Port 7400 would give the tenants' data to pods without a login. Set tls.enabled=true with settings.authorization unset. Or, if %s, set settings.trusted-network=true." $who) }}
{{- end }}
{{- /* Tenants that the values do not list can have credentials too, and a controller that is not trusted then exits. */}}
{{- if and (include "kvorum.isIsolated" .) (not (include "kvorum.enforcesAcls" .)) (not (has $trust (list "true" "false"))) }}
{{- fail "Only a network policy protects port 7400. If your network plugin enforces network policies, set settings.trusted-network=true. If no tenant has a password or a certificate, you can set it to false instead." }}
{{- end }}
