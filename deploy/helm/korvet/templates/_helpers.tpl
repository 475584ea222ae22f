{{- define "korvet.labels" -}}
app.kubernetes.io/name: korvet
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* A broker's name in the cluster's DNS. The argument is a list of the root and the broker's id. */}}
{{- define "korvet.host" -}}
{{- $root := first . -}}
{{ $root.Release.Name }}-{{ last . }}.{{ $root.Release.Name }}-brokers.{{ $root.Release.Namespace }}.svc.{{ $root.Values.clusterDomain }}
{{- end }}

{{/* Helm reads an unquoted 20260131 as a float, which a template would print as 2.0260131e+07. */}}
{{- define "korvet.imageTag" -}}
{{- $tag := .Values.image.tag }}
{{- if and (kindIs "float64" $tag) (ge $tag 1e15) }}
{{- fail "image.tag was read as a number, and has lost digits: put it in quotes" }}
{{- else if or (kindIs "float64" $tag) (kindIs "int64" $tag) }}
{{- toJson $tag }}
{{- else }}
{{- $tag | default .Chart.AppVersion }}
{{- end }}
{{- end }}

{{- define "korvet.scheme" -}}
{{ if (include "korvet.settings" . | fromYaml).http.tls }}HTTPS{{ else }}HTTP{{ end }}
{{- end }}

{{/* The port at which outside clients reach a broker. The argument is a list of the root and the broker's id. */}}
{{- define "korvet.externalPort" -}}
{{- $external := (first .).Values.external -}}
{{ if eq $external.type "NodePort" }}{{ add $external.firstNodePort (last .) }}{{ else }}{{ int $external.port }}{{ end }}
{{- end }}

{{- define "korvet.checkExternal" -}}
{{- $external := .Values.external }}
{{- if not (has $external.type (list "LoadBalancer" "NodePort")) }}
{{- fail "external.type must be LoadBalancer or NodePort" }}
{{- end }}
{{- if and (eq $external.type "LoadBalancer") (or (not $external.host) (and (gt (int .Values.replicas) 1) (not (contains "{id}" $external.host)))) }}
{{- fail "external.host must name each broker's load balancer, as in kafka-{id}.example.com" }}
{{- end }}
{{- $broker := (include "korvet.settings" . | fromYaml).broker }}
{{- $sasl := dig "sasl" "enabled" (dig "sasl" "enabled" false $broker) $external.listener }}
{{- $tls := dig "tls" (dig "tls" false $broker) $external.listener }}
{{- $certificates := dig "client-auth-required" (dig "client-auth-required" false $broker) $external.listener }}
{{- if not (or $sasl (and $tls $certificates) $external.allowAnonymous) }}
{{- fail "the external listener would need no login: set external.listener.sasl.enabled or external.allowAnonymous" }}
{{- end }}
{{- $certificate := dig "cert-file" (get $broker "cert-file") $external.listener }}
{{- $isGenerated := and (eq $certificate "/etc/korvet-tls/tls.crt") (not (.Values.security).tlsSecret) }}
{{- if and $tls $isGenerated (not $external.host) (not (.Values.security).hosts) }}
{{- fail "the generated certificate cannot know the nodes' addresses: set external.host, or list them in security.hosts" }}
{{- end }}
{{- end }}

{{/* The number of the PostgreSQL port, or nothing if it is off. */}}
{{- define "korvet.postgresPort" -}}
{{- $port := include "korvet.value" (list . "korvet.postgres.port") | int }}
{{- if gt $port 0 }}{{ $port }}{{ end }}
{{- end }}
