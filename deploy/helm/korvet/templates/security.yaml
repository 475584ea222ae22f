{{- if include "korvet.secured" . }}
{{- if not (.Values.security).adminSecret }}
{{- $installed := dig "data" dict (lookup "v1" "Secret" .Release.Namespace (include "korvet.adminSecret" .)) }}
# The user is created once, and stays with the data. So an upgrade keeps this Secret, and so does helm uninstall.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "korvet.adminSecret" . }}
  labels: {{- include "korvet.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  password: {{ get $installed "password" | default (randAlphaNum 32 | b64enc) | quote }}
  recovery-key: {{ get $installed "recovery-key" | default (randAlphaNum 64 | b64enc) | quote }}
{{- end }}
{{- if not (.Values.security).tlsSecret }}
{{- $secret := lookup "v1" "Secret" .Release.Namespace (include "korvet.tlsSecret" .) }}
{{- $data := dig "data" dict $secret }}
{{- $names := include "korvet.certifiedNames" . }}
{{- $expires := dig "metadata" "annotations" "korvet/expires" "" $secret }}
{{- $hasNewNames := ne $names (dig "metadata" "annotations" "korvet/names" "" $secret) }}
{{- $endsWithinAYear := lt $expires (now | dateModify "8760h" | date "2006-01-02") }}
{{- if or $hasNewNames $endsWithinAYear }}
{{- $authority := "" }}
{{- if get $data "ca.key" }}
{{- $authority = buildCustomCert (get $data "ca.crt") (get $data "ca.key") }}
{{- else }}
{{- $authority = genCA (printf "korvet chart authority %s" (randAlphaNum 8)) 7300 }}
{{- end }}
{{- $addresses := list }}
{{- $hosts := list }}
{{- range splitList "," $names }}
{{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $hosts = append $hosts . }}{{ end }}
{{- end }}
{{- $pair := genSignedCert .Release.Name $addresses $hosts 730 $authority }}
{{- $expires = now | dateModify "17520h" | date "2006-01-02" }}
{{- $data = dict "ca.crt" (b64enc $authority.Cert) "ca.key" (b64enc $authority.Key) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) }}
{{- end }}
---
# Clients trust the authority, so it never changes. An upgrade issues a certificate only for new names or before the end.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "korvet.tlsSecret" . }}
  labels: {{- include "korvet.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    korvet/names: {{ quote $names }}
    korvet/expires: {{ quote $expires }}
data: {{- toYaml $data | nindent 2 }}
---
# Applications mount this, and so need no access to the keys.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-ca
  labels: {{- include "korvet.labels" . | nindent 4 }}
data:
  ca.crt: {{ get $data "ca.crt" | b64dec | quote }}
{{- end }}
{{- end }}
