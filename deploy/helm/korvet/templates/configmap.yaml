apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "korvet.labels" . | nindent 4 }}
data:
  korvet.yml: |
    korvet: {{- include "korvet.settings" . | nindent 6 }}
  {{- if (.Values.external).enabled }}
  {{- range $id := until (int .Values.replicas) }}
  {{- $external := $.Values.external }}
  {{- $listener := merge (dict "name" "external" "port" $external.port) (deepCopy $external.listener) }}
  {{- $_ := set $listener "advertised-port" (include "korvet.externalPort" (list $ $id) | int) }}
  {{- with $external.host }}{{ $_ = set $listener "advertised-host" (replace "{id}" (toString $id) .) }}{{ end }}
  {{- $settings := include "korvet.settings" $ | fromYaml }}
  {{- $_ = set $settings.broker "listeners" (append ($settings.broker.listeners | default list) $listener) }}
  korvet-{{ $id }}.yml: |
    korvet: {{- toYaml $settings | nindent 6 }}
  {{- end }}
  {{- end }}
