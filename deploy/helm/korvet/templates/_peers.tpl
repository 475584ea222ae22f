{{/* "true" if the release is a replicated cluster, and empty if it uses a Redis of the user's. */}}
{{- define "korvet.replicated" -}}
{{- $enabled := dig "enabled" "auto" (.Values.peers | default dict) | toString }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $hasVolumes := dig "spec" "volumeClaimTemplates" list $installed }}
{{- $keepsItsRedis := and $installed (not $hasVolumes) }}
{{- $namesRedis := include "korvet.namesRedis" . }}
{{- if not (has $enabled (list "auto" "true" "false")) }}
{{- fail "peers.enabled must be auto, true or false" }}
{{- end }}
{{- if and (eq $enabled "true") $namesRedis }}
{{- fail (printf "peers.enabled contradicts %s: a replicated cluster runs its own Redis servers" $namesRedis) }}
{{- end }}
{{- if and (eq $enabled "true") $keepsItsRedis }}
{{- fail "this release keeps its data in your Redis, and cannot become a replicated cluster: install another one, and move the topics with korvet migrate" }}
{{- end }}
{{- $replicated := not (or (eq $enabled "false") $namesRedis $keepsItsRedis) }}
{{- if and $hasVolumes (not $replicated) }}
{{- fail (printf "this release is a replicated cluster with its data in its volumes: remove %s" ($namesRedis | default "peers.enabled")) }}
{{- end }}
{{- if $replicated }}true{{ end }}
{{- end }}

{{/* A setting or variable that applies only to a Redis of the user's, or nothing. */}}
{{- define "korvet.namesRedis" -}}
{{- $fields := list "uri" "uri-file" "host" "username" "password" "password-file" "cluster" "sentinel.master" "tls" }}
{{- $variables := dict }}
{{- with .Values.environmentSecret }}
{{- $variables = dig "data" dict (lookup "v1" "Secret" $.Release.Namespace .) }}
{{- end }}
{{- $found := "" }}
{{- range $group := list "korvet.redis" "korvet.storage.local.redis" }}
{{- range $field := $fields }}
{{- $name := printf "%s.%s" $group $field }}
{{- $variable := $name | upper | replace "." "_" | replace "-" "_" }}
{{- if include "korvet.value" (list $ $name) }}{{ $found = $name }}{{ end }}
{{- if get $variables $variable }}{{ $found = $variable }}{{ end }}
{{- end }}
{{- end }}
{{- $found }}
{{- end }}

{{/* The value of korvet.peers: the first pods, by the names that the headless Service gives them. */}}
{{- define "korvet.peers" -}}
{{- $addresses := list }}
{{- range $id := until (int .Values.peers.members) }}
{{- $addresses = append $addresses (printf "%s:%d" (include "korvet.host" (list $ $id)) (int $.Values.peers.port)) }}
{{- end }}
{{- join "," $addresses }}
{{- end }}

{{- define "korvet.peerSecret" -}}
{{ .Values.peers.existingSecret | default (printf "%s-peers" .Release.Name) }}
{{- end }}

{{- define "korvet.checkPeers" -}}
{{- $peers := .Values.peers }}
{{- if not (has (int $peers.members) (list 3 5 7)) }}
{{- fail "peers.members must be 3, 5 or 7" }}
{{- end }}
{{- $stopped := eq (int .Values.replicas) 0 }}
{{- if and (lt (int .Values.replicas) (int $peers.members)) (not $stopped) }}
{{- fail (printf "a replicated cluster needs all of its %d members: raise replicas, or set korvet.redis.uri" (int $peers.members)) }}
{{- end }}
{{- if not (has $peers.antiAffinity (list "required" "preferred")) }}
{{- fail "peers.antiAffinity must be required or preferred" }}
{{- end }}
{{- range $name := list "peers" "peer-secret-file" }}
{{- if hasKey $.Values.korvet $name }}{{ fail (printf "the chart sets korvet.%s: use the values under peers" $name) }}{{ end }}
{{- end }}
{{- if include "korvet.value" (list . "korvet.redis.data-dir") }}
{{- fail "the chart sets korvet.redis.data-dir, so that the data is in the volume" }}
{{- end }}
{{- $listeners := concat (list .Values.korvet.broker .Values.korvet.http) (.Values.korvet.broker.listeners | default list) }}
{{- if (.Values.external).enabled }}{{ $listeners = append $listeners .Values.external }}{{ end }}
{{- range $listeners }}
{{- if eq (int .port) (int $peers.port) }}{{ fail (printf "a listener has port %d: choose another peers.port" (int .port)) }}{{ end }}
{{- end }}
{{- $installed := dig "metadata" "annotations" "korvet/peers" "" (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name) }}
{{- if and $installed (ne $installed (include "korvet.peers" .)) }}
{{- fail (printf "the members are %s, and an upgrade cannot change peers.members, peers.port or clusterDomain: raise replicas to add brokers" $installed) }}
{{- end }}
{{- end }}
