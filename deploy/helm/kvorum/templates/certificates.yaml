{{- if and .Values.tls.enabled (not .Values.tls.existingSecrets) }}
{{- $name := include "kvorum.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $issuer := .Values.tls.issuerRef | default (dict "name" (printf "%s-ca" $name)) }}
{{- $pods := include "kvorum.pods" . | splitList " " -}}
# The pods of a StatefulSet mount the same secret, so the controllers share this certificate.
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "kvorum.metadata" (list . "-controller") }}
spec:
  secretName: {{ $name }}-controller-tls
  issuerRef: {{ toJson $issuer }}
  commonName: controller
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  dnsNames:
    - localhost
    {{- range concat (list $name) $pods (include "kvorum.tenantServices" . | fromJson | keys | sortAlpha) }}
    - {{ . }}
    - {{ . }}.{{ $namespace }}
    - {{ . }}.{{ $namespace }}.svc
    - {{ . }}.{{ $namespace }}.svc.{{ $.Values.clusterDomain }}
    {{- end }}
    {{- range $pods }}
    - {{ . }}.{{ $name }}-controllers
    {{- end }}
    - "*.{{ $name }}-controllers.{{ $namespace }}.svc.{{ .Values.clusterDomain }}"
    {{- range .Values.tls.extraDnsNames }}
    - {{ quote . }}
    {{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "kvorum.metadata" (list . "-admin") }}
spec:
  secretName: {{ $name }}-admin-tls
  issuerRef: {{ toJson $issuer }}
  commonName: admin
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
{{- if not .Values.tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "kvorum.metadata" (list . "-self-signed") }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "kvorum.metadata" (list . "-ca") }}
spec:
  secretName: {{ $name }}-ca
  issuerRef: {name: {{ $name }}-self-signed}
  isCA: true
  commonName: {{ $name }}-ca
  duration: 87600h
  # With a new key, pods that have renewed would refuse those that have not.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
---
apiVersion: cert-manager.io/v1
kind: Issuer
{{ include "kvorum.metadata" (list . "-ca") }}
spec:
  ca: {secretName: {{ $name }}-ca}
{{- end }}
{{- end }}
