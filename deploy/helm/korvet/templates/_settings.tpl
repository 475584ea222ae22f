{{/* The user's settings and those that the chart adds, as YAML. */}}
{{- define "korvet.settings" -}}
{{- $added := dict }}
{{- if include "korvet.replicated" . }}
{{- $redis := dict "data-dir" "/var/lib/korvet/data" }}
{{- $added = dict "peers" (include "korvet.peers" .) "peer-secret-file" "/etc/korvet-peers/secret" "redis" $redis }}
{{- with include "korvet.quarterOfMemory" . }}
{{- $_ := set $added "memory-budget" . }}
{{- $_ = set $redis "child-maxmemory" . }}
{{- end }}
{{- else }}
{{- $added = include "korvet.ownRedis" . | fromYaml }}
{{- end }}
{{- if include "korvet.secured" . }}
{{- $added = merge $added (include "korvet.securitySettings" . | fromYaml) }}
{{- end }}
{{- $settings := merge (deepCopy .Values.korvet) $added }}
{{- /* korvet accepts the Services' other names by itself. */}}
{{- $service := printf "%s.%s" .Release.Name .Release.Namespace }}
{{- $hosts := list $service (printf "%s.svc.%s" $service .Values.clusterDomain) }}
{{- if dig "console" "allowed-hosts" "" $settings }}{{ fail "the chart adds to korvet.http.allowed-hosts: move korvet.console.allowed-hosts there" }}{{ end }}
{{- $_ := set $settings.http "allowed-hosts" (append $hosts (get $settings.http "allowed-hosts") | compact | join ",") }}
{{- toYaml $settings }}
{{- end }}

{{/* A value, or nothing if it is unset or false. The argument is a list of the root and the value's dotted name. */}}
{{- define "korvet.value" -}}
{{- $value := (first .).Values }}
{{- range splitList "." (last .) }}{{ $value = get ($value | default dict) . }}{{ end }}
{{- $value | default "" }}
{{- end }}

{{/* The settings that keep a pod which is not told where the user's Redis is from starting an empty one. */}}
{{- define "korvet.ownRedis" -}}
{{- $redis := .Values.korvet.redis | default dict }}
{{- if or $redis.uri (get $redis "uri-file") $redis.host ($redis.sentinel).master }}
{{- else if .Values.environmentSecret -}}
redis: {host: set-korvet-redis-uri.invalid} # the Secret's address overrides it
{{- else }}
{{- fail "this release uses a Redis of yours: set korvet.redis.uri to its address" }}
{{- end }}
{{- end }}

{{/* A quarter of the container's memory limit or request, as a korvet size. Below 512Mi, korvet divides the limit itself. */}}
{{- define "korvet.quarterOfMemory" -}}
{{- $resources := .Values.resources | default dict }}
{{- with get ($resources.limits | default dict) "memory" | default (get ($resources.requests | default dict) "memory") }}
{{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- if and $unit (not (hasKey $units $unit)) }}{{ fail (printf "resources: write the memory %v as in 1536Mi" .) }}{{ end }}
{{- $bytes := mulf (trimSuffix $unit (toString .)) (get $units $unit | default 1) }}
{{- $quarter := divf $bytes 4 1048576 | int64 }}
{{- if ge $quarter 128 }}{{ $quarter }}MB{{ end }}
{{- end }}
{{- end }}
