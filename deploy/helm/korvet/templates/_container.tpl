{{/* What the broker's container has in common with that of a restore. */}}
{{- define "korvet.container" -}}
image: "{{ .Values.image.repository }}:{{ include "korvet.imageTag" . }}"
workingDir: /etc/korvet # so that commands such as korvet doctor read the settings
{{- with .Values.environmentSecret }}
envFrom:
  - secretRef: {name: {{ . }}}
{{- end }}
resources: {{ toJson .Values.resources }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: config, mountPath: /etc/korvet}
  - {name: scratch, mountPath: /tmp}
  {{- if include "korvet.replicated" . }}
  - {name: data, mountPath: /var/lib/korvet}
  - {name: peers, mountPath: /etc/korvet-peers} # the whole directory, since a subPath would never be updated
  {{- end }}
  {{- if include "korvet.secured" . }}
  - {name: admin, mountPath: /etc/korvet-admin}
  - {name: tls, mountPath: /etc/korvet-tls}
  {{- end }}
  {{- range $i, $name := .Values.mountedSecrets }}
  - {name: secret-{{ $i }}, mountPath: /etc/korvet-secrets/{{ $name }}}
  {{- end }}
{{- end }}
