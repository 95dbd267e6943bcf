{{- $fullname := include "stele.fullname" . }}
{{- $replicas := include "stele.replicas" . | int }}
{{- if .Values.resizeJob.enabled }}
{{- $live := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $fullname) | int }}
{{- $isKnown := lookup "v1" "Service" .Release.Namespace $fullname }}
{{- /* An upgrade that keeps the size must also work while the cluster is down, as must one of a StatefulSet that was deleted. */}}
{{- $keepsSize := or (eq $live $replicas) (and $isKnown (eq $live 0)) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $fullname | trunc 56 | trimSuffix "-" }}-resize
  annotations:
    helm.sh/hook: pre-rollback{{ if not $keepsSize }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template: {{- include "stele.clientPod" (list . "resize" (list "cluster" "resize" $replicas)) | nindent 4 }}
{{- end }}
