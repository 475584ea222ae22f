{{/* "true" if the chart gives the release an administrator and certificates, and otherwise empty. */}}
{{- define "korvet.secured" -}}
{{- $generate := dig "generate" "auto" (.Values.security | default dict) | toString }}
{{- if not (has $generate (list "auto" "true" "false")) }}
{{- fail "security.generate must be auto, true or false" }}
{{- end }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $wasSecured := dig "metadata" "annotations" "korvet/secured" "" $installed }}
{{- $isAnonymous := include "korvet.isOn" (list . "korvet.allow-anonymous") }}
{{- $hasLogins := or (include "korvet.isOn" (list . "korvet.broker.sasl.enabled")) (include "korvet.isOn" (list . "korvet.broker.client-auth-required")) }}
{{- if eq $generate "true" }}true
{{- else if eq $generate "false" }}
{{- else if $wasSecured }}true
{{- else if or $isAnonymous $hasLogins }}
{{- else if $installed }}
{{- fail "this release lets every pod in without a login: set korvet.allow-anonymous=true to keep that, or security.generate=true to require TLS and logins from now on" }}
{{- else }}true
{{- end }}
{{- end }}

{{/* "true" if a setting is true in the values or in environmentSecret. The argument is a list of the root and its name. */}}
{{- define "korvet.isOn" -}}
{{- $root := first . }}
{{- $value := include "korvet.value" . }}
{{- $variable := last . | upper | replace "." "_" | replace "-" "_" }}
{{- with $root.Values.environmentSecret }}
{{- $value = dig "data" $variable "" (lookup "v1" "Secret" $root.Release.Namespace .) | b64dec | default $value }}
{{- end }}
{{- if eq $value "true" }}true{{ end }}
{{- end }}

{{- define "korvet.adminSecret" -}}
{{ (.Values.security).adminSecret | default (printf "%s-admin" .Release.Name) }}
{{- end }}

{{- define "korvet.tlsSecret" -}}
{{ (.Values.security).tlsSecret | default (printf "%s-tls" .Release.Name) }}
{{- end }}

{{/* The settings that a secured release has, unless the values replace them. */}}
{{- define "korvet.securitySettings" -}}
broker:
  tls: true
  cert-file: /etc/korvet-tls/tls.crt
  key-file: /etc/korvet-tls/tls.key
  sasl: {enabled: true, initial-admin-password-file: /etc/korvet-admin/password}
  acl: {enabled: true}
  super-users: User:admin
http: {tls: true}
{{- $recoveryFile := dig "storage" "remote" "recovery-file" dict .Values.korvet }}
{{- if not (or (.Values.security).adminSecret (get $recoveryFile "encryption-key") (get $recoveryFile "encryption-key-file")) }}
storage: {remote: {recovery-file: {encryption-key-file: /etc/korvet-admin/recovery-key}}}
{{- end }}
{{- end }}

{{/* The names of the generated certificate, separated by commas. One wildcard covers any number of brokers. */}}
{{- define "korvet.certifiedNames" -}}
{{- $names := list "localhost" "127.0.0.1" }}
{{- $suffixes := list "" (printf ".%s" .Release.Namespace) (printf ".%s.svc" .Release.Namespace) (printf ".%s.svc.%s" .Release.Namespace .Values.clusterDomain) }}
{{- range $suffixes }}
{{- $names = concat $names (list (print $.Release.Name .) (print $.Release.Name "-brokers" .)) }}
{{- end }}
{{- $names = append $names (printf "*.%s-brokers%s" .Release.Name (last $suffixes)) }}
{{- if and (.Values.external).enabled (.Values.external).host }}
{{- range until (int .Values.replicas) }}
{{- $names = append $names (replace "{id}" (toString .) $.Values.external.host) }}
{{- end }}
{{- end }}
{{- concat $names ((.Values.security).hosts | default list) | uniq | join "," }}
{{- end }}
