# Brokers keep no data. The StatefulSet gives them stable ids and host names.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "korvet.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-brokers
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "korvet.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "korvet.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ list .Values.korvet .Values.external | toYaml | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      enableServiceLinks: false # their variables would look like settings
      serviceAccountName: {{ .Values.serviceAccountName }}
      automountServiceAccountToken: false
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "korvet.labels" . | nindent 14 }}
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: korvet
          image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
          args: [server, --config, "/etc/korvet/korvet{{ if .Values.external.enabled }}-$(KORVET_BROKER_ID){{ end }}.yml"]
          workingDir: /etc/korvet # so that commands such as korvet doctor read the settings
          env:
            - name: XDG_CACHE_HOME # for the lock file with which a restarted container takes its partitions back at once
              value: /tmp/cache
            - name: KORVET_BROKER_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: KORVET_BROKER_ADVERTISED_HOST
              value: {{ .Release.Name }}-$(KORVET_BROKER_ID).{{ .Release.Name }}-brokers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
            {{- if and .Values.external.enabled (not .Values.external.host) }}
            - name: KORVET_BROKER_LISTENERS_{{ len (.Values.korvet.broker.listeners | default list) }}_ADVERTISED_HOST
              valueFrom:
                fieldRef: {fieldPath: status.hostIP}
            {{- end }}
          {{- with .Values.environmentSecret }}
          envFrom:
            - secretRef: {name: {{ . }}}
          {{- end }}
          ports:
            - {name: kafka, containerPort: {{ .Values.korvet.broker.port }}}
            - {name: http, containerPort: {{ .Values.korvet.http.port }}}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: {{ .Values.external.port }}}
            {{- end }}
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ include "korvet.scheme" . }}}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ include "korvet.scheme" . }}}
            periodSeconds: 2
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/korvet}
            - {name: scratch, mountPath: /tmp}
            {{- range $i, $name := .Values.mountedSecrets }}
            - {name: secret-{{ $i }}, mountPath: /etc/korvet-secrets/{{ $name }}}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}}
        - name: scratch
          emptyDir: {}
        {{- range $i, $name := .Values.mountedSecrets }}
        - name: secret-{{ $i }}
          secret: {secretName: {{ $name }}}
        {{- end }}
