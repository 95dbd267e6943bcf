{{- $fullname := include "stele.fullname" . }}
{{- $replicas := include "stele.replicas" . | int }}
{{- if .Values.resizeJob.enabled }}
{{- $live := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $fullname) | int }}
{{- $isKnown := lookup "v1" "Service" .Release.Namespace $fullname }}
{{- /* An upgrade that keeps the size must also work while the cluster is down, as must one of a StatefulSet that was deleted. */}}
{{- $keepsSize := or (eq $live $replicas) (and $isKnown (eq $live 0)) }}
{{- $job := dict "root" . "name" "resize" "words" (list "cluster" "resize" $replicas) }}
{{- $access := include "stele.access" . }}
{{- $before := include "stele.liveAccess" . }}
{{- $events := "pre-rollback" }}
{{- if and (not $keepsSize) (eq $access $before) }}
{{- $events = "pre-rollback,pre-upgrade" }}
{{- else if not $keepsSize }}
{{ include "stele.job" (merge (dict "on" "pre-upgrade" "access" (fromJson $before)) $job) }}
---
{{- $_ := set $job "name" "revert" }}
{{- end }}
{{ include "stele.job" (merge (dict "on" $events "access" (fromJson $access)) $job) }}
{{- end }}
