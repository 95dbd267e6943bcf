{{- /* A cluster that has lost its quorum could not answer the job. */}}
{{- if and .Values.backup.url (not (regexMatch "^[0-9]$" (toString .Values.forceNewClusterOnPod))) }}
{{- $words := list "backup" "enable" .Values.backup.url (print "--keep=" .Values.backup.keep) "--dial-timeout=1m" "--command-timeout=1m" }}
{{- $words = include "stele.archiveFlags" . | fromJsonArray | concat $words }}
{{- range $flag, $value := dict "s3-encryption" .Values.backup.s3Encryption "verify-every" .Values.backup.verifyEvery }}
{{- if $value }}
{{- $words = printf "--%s=%v" $flag $value | append $words }}
{{- end }}
{{- end }}
{{- $wasForced := include "stele.live" . | fromJson | dig "flags" "force-new-cluster-on" "" }}
{{- /* A rendered restore of a file on a read-only volume cannot tell that it is a repetition. */}}
{{- $restores := and .Values.restore.from (or (contains "://" .Values.restore.from) (include "stele.seesCluster" .)) }}
{{- range $flag, $on := dict "take-over" (or $restores $wasForced) "unencrypted" .Values.backup.unencrypted "same-disk" .Values.backup.sameDisk }}
{{- if $on }}
{{- $words = print "--" $flag | append $words }}
{{- end }}
{{- end }}
# It fails until the pods have restarted with the Secret.
{{ include "stele.job" (dict "root" . "name" "backup" "on" "post-install,post-upgrade" "retries" 5 "words" $words "access" (include "stele.access" . | fromJson)) }}
{{- end }}
