{{- if and (include "korvet.replicated" .) (not .Values.peers.existingSecret) }}
{{- $name := include "korvet.peerSecret" . }}
{{- $installed := dig "data" "secret" "" (lookup "v1" "Secret" .Release.Namespace $name) }}
# An upgrade keeps the content: running members would take a new secret at different times, and refuse each other.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "korvet.labels" . | nindent 4 }}
data:
  secret: {{ $installed | default (randAlphaNum 64 | b64enc) | quote }}
{{- end }}
