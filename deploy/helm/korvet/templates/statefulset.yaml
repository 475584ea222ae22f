{{- $replicated := include "korvet.replicated" . }}
{{- $secured := include "korvet.secured" . }}
{{- if $replicated }}{{ include "korvet.checkPeers" . }}{{ end }}
# The StatefulSet gives the brokers stable ids and host names, and the members of a replicated cluster their volumes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "korvet.labels" . | nindent 4 }}
  annotations:
    korvet/secured: {{ quote $secured }} # so that an upgrade neither opens the release nor locks its clients out
    {{- if $replicated }}
    korvet/peers: {{ include "korvet.peers" . | quote }} # so that an upgrade can refuse to change them
    {{- end }}
spec:
  serviceName: {{ .Release.Name }}-brokers
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel # no member is ready before the others run
  selector:
    matchLabels: {{- include "korvet.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "korvet.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ list (include "korvet.settings" .) .Values.external | toYaml | sha256sum | quote }}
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
        {{- if $replicated }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "korvet.labels" . | nindent 14 }}
      affinity:
        podAntiAffinity:
          {{- $selector := dict "matchLabels" (include "korvet.labels" . | fromYaml) }}
          {{- $sameNode := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
          {{- if eq .Values.peers.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ toJson $sameNode }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, podAffinityTerm: {{ toJson $sameNode }}}
          {{- end }}
      terminationGracePeriodSeconds: 90 # to finish requests, hand over the primary's role and flush Redis's file
        {{- end }}
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
        {{- if and $replicated .Values.peers.volume.group }}
        fsGroup: {{ int64 .Values.peers.volume.group }}
        fsGroupChangePolicy: OnRootMismatch
        {{- end }}
      {{- if (.Values.peers).restore }}
      {{- if not $replicated }}{{ fail "peers.restore needs a replicated cluster: see 'korvet docs reference/recovery#backups-of-your-own-redis' for your own Redis" }}{{ end }}
      initContainers:
        - name: restore # once, on the first pod, from which the others copy
          {{- include "korvet.container" . | nindent 10 }}
          command:
            - sh
            - -ec
            - if [ "$POD_INDEX" = 0 ] && [ ! -e "$0" ]; then korvet backup restore "$@"; touch "$0"; fi
            - /var/lib/korvet/restored
          args: {{ toStrings .Values.peers.restore | toJson }}
          env:
            - name: POD_INDEX
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
      {{- end }}
      containers:
        - name: korvet
          {{- include "korvet.container" . | nindent 10 }}
          args: [server, --config, "/etc/korvet/korvet{{ if (.Values.external).enabled }}-$(KORVET_BROKER_ID){{ end }}.yml"]
          env:
            - name: XDG_CACHE_HOME # for the lock file with which a restarted container takes its partitions back at once
              value: /tmp/cache
            - name: XDG_CONFIG_HOME # for the profiles of commands in the pod
              value: /tmp/config
            - name: KORVET_BROKER_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: KORVET_BROKER_ADVERTISED_HOST
              value: {{ include "korvet.host" (list . "$(KORVET_BROKER_ID)") }}
            {{- if and (.Values.external).enabled (not (.Values.external).host) }}
            - name: KORVET_BROKER_LISTENERS_{{ len (.Values.korvet.broker.listeners | default list) }}_ADVERTISED_HOST
              valueFrom:
                fieldRef: {fieldPath: status.hostIP}
            {{- end }}
          ports:
            - {name: kafka, containerPort: {{ .Values.korvet.broker.port }}}
            - {name: http, containerPort: {{ .Values.korvet.http.port }}}
            {{- with include "korvet.postgresPort" . }}
            - {name: postgres, containerPort: {{ . }}}
            {{- end }}
            {{- if (.Values.external).enabled }}
            - {name: external, containerPort: {{ .Values.external.port }}}
            {{- end }}
            {{- if $replicated }}
            - {name: peers, containerPort: {{ .Values.peers.port }}}
            {{- end }}
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ include "korvet.scheme" . }}}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ include "korvet.scheme" . }}}
            periodSeconds: 2
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}}
        - name: scratch
          emptyDir: {}
        {{- if $replicated }}
        - name: peers
          secret:
            secretName: {{ include "korvet.peerSecret" . }}
            items: [{key: secret, path: secret}]
        {{- end }}
        {{- if $secured }}
        - name: admin
          secret: {secretName: {{ include "korvet.adminSecret" . }}}
        - name: tls
          secret:
            secretName: {{ include "korvet.tlsSecret" . }}
            {{- if not (.Values.security).tlsSecret }}
            items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}] # not the authority's key
            {{- end }}
        {{- end }}
        {{- range $i, $name := .Values.mountedSecrets }}
        - name: secret-{{ $i }}
          secret: {secretName: {{ $name }}}
        {{- end }}
  {{- if $replicated }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.peers.volume.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.peers.volume.size }}}
  {{- end }}
