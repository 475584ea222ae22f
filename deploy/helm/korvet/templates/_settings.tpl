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
{{- with include "korvet.impliedRedis" . }}{{ $added = dict "redis" (dict "uri" .) }}{{ end }}
{{- end }}
{{- if include "korvet.secured" . }}
{{- $added = merge $added (include "korvet.securitySettings" . | fromYaml) }}
{{- end }}
{{- $settings := merge (deepCopy .Values.korvet) $added }}
{{- /* korvet accepts the Services' other names by itself. */}}
{{- $service := printf "%s.%s" .Release.Name .Release.Namespace }}
{{- $hosts := list $service (printf "%s.svc.%s" $service .Values.clusterDomain) }}
{{- $own := list (get $settings.http "allowed-hosts") (dig "console" "allowed-hosts" "" $settings) }}
{{- $_ := set $settings.http "allowed-hosts" (concat $hosts $own | compact | join ",") }}
{{- with $settings.console }}{{ $_ = unset . "allowed-hosts" }}{{ if not . }}{{ $_ = unset $settings "console" }}{{ end }}{{ end }}
{{- toYaml $settings }}
{{- end }}

{{/* A value, or nothing if it is unset or false. The argument is a list of the root and the value's dotted name. */}}
{{- define "korvet.value" -}}
{{- $value := (first .).Values }}
{{- range splitList "." (last .) }}{{ $value = get ($value | default dict) . }}{{ end }}
{{- $value | default "" }}
{{- end }}

{{/* The URI for values that give no address: the one that the release has now, or else the default of chart 0.3.0. */}}
{{- define "korvet.impliedRedis" -}}
{{- $redis := .Values.korvet.redis | default dict }}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace .Release.Name }}
{{- if or (hasKey $redis "uri") (hasKey $redis "uri-file") (hasKey $redis "host") }}
{{- else if $installed }}
{{- dig "data" "korvet.yml" "" $installed | fromYaml | dig "korvet" "redis" "uri" "" | default "" }}
{{- else -}}
redis://redis:6379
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
