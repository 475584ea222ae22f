{{- define "korvet.labels" -}}
app.kubernetes.io/name: korvet
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "korvet.scheme" -}}
{{ if .Values.korvet.http.tls }}HTTPS{{ else }}HTTP{{ end }}
{{- end }}
