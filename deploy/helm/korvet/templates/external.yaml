{{- if (.Values.external).enabled }}
{{- include "korvet.checkExternal" . }}
{{- $external := .Values.external }}
{{- $nodePort := eq $external.type "NodePort" }}
{{- range $id := until (int .Values.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $id }}-external
  labels: {{- include "korvet.labels" $ | nindent 4 }}
  annotations: {{ toJson $external.annotations | replace "{id}" (toString $id) }}
spec:
  type: {{ $external.type }}
  # Local keeps clients' addresses for ACLs, but a node port then works only on the broker's own node.
  externalTrafficPolicy: {{ if and $nodePort $external.host }}Cluster{{ else }}Local{{ end }}
  publishNotReadyAddresses: true # a broker leads partitions before its first probe
  {{- if not $nodePort }}
  loadBalancerSourceRanges: {{ toJson $external.sourceRanges }}
  {{- end }}
  selector: {{- include "korvet.labels" $ | nindent 4 }}
    apps.kubernetes.io/pod-index: {{ quote $id }}
  ports:
    - name: external
      port: {{ $external.port }}
      {{- if $nodePort }}
      nodePort: {{ include "korvet.externalPort" (list $ $id) }}
      {{- end }}
{{- end }}
{{- end }}
