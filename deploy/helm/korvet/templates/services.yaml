apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "korvet.labels" . | nindent 4 }}
spec:
  selector: {{- include "korvet.labels" . | nindent 4 }}
  ports:
    - {name: kafka, port: {{ .Values.korvet.broker.port }}}
    - {name: http, port: {{ .Values.korvet.http.port }}}
    {{- with include "korvet.postgresPort" . }}
    - {name: postgres, port: {{ . }}}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-brokers
  labels: {{- include "korvet.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must find each other to become ready, and a broker leads partitions before its first probe
  selector: {{- include "korvet.labels" . | nindent 4 }}
  ports:
    - {name: kafka, port: {{ .Values.korvet.broker.port }}}
    {{- if include "korvet.replicated" . }}
    - {name: peers, port: {{ .Values.peers.port }}}
    {{- end }}
