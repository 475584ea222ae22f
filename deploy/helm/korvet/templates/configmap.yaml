apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "korvet.labels" . | nindent 4 }}
data:
  korvet.yml: |
    korvet: {{- toYaml .Values.korvet | nindent 6 }}
