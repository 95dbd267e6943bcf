{{- /* A cluster that has lost its quorum could not answer the job. */}}
{{- if and .Values.backup.url (not (regexMatch "^[0-9]$" (toString .Values.forceNewClusterOnPod))) }}
{{- $words := list "backup" "enable" .Values.backup.url (print "--keep=" .Values.backup.keep) "--dial-timeout=1m" "--command-timeout=1m" }}
{{- $words = include "stele.archiveFlags" . | fromJsonArray | concat $words }}
{{- range $flag, $value := dict "s3-encryption" .Values.backup.s3Encryption "verify-every" .Values.backup.verifyEvery }}
{{- if $value }}
{{- $words = printf "--%s=%v" $flag $value | append $words }}
{{- end }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "stele.fullname" . | trunc 56 | trimSuffix "-" }}-backup
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # It fails until the pods have restarted with the Secret.
  backoffLimit: 5
  template: {{- include "stele.clientPod" (list . "backup" $words) | nindent 4 }}
{{- end }}
