{{/* The flags that give access to an archive, as a JSON list. */}}
{{- define "stele.archiveFlags" -}}
{{- $backup := .Values.backup }}
{{- $flags := list }}
{{- range $flag, $value := dict "s3-endpoint" $backup.s3Endpoint "s3-region" $backup.s3Region }}
{{- if $value }}
{{- $flags = printf "--%s=%s" $flag $value | append $flags }}
{{- end }}
{{- end }}
{{- range $flag, $on := dict "s3-virtual-hosted" $backup.s3VirtualHosted "s3-instance-role" $backup.s3InstanceRole }}
{{- if $on }}
{{- $flags = print "--" $flag | append $flags }}
{{- end }}
{{- end }}
{{- range $flag, $file := dict "s3-credentials-file" $backup.credentialsFilename "s3-ca-file" $backup.caFilename "key-file" $backup.keyFilename }}
{{- if $file }}
{{- $_ := required "the files of a backup need backup.existingSecret" $backup.existingSecret }}
{{- $flags = printf "--%s=/etc/stele/backup/%s" $flag $file | append $flags }}
{{- end }}
{{- end }}
{{- toJson $flags }}
{{- end -}}

{{/* What both a member and a restore mount. */}}
{{- define "stele.dataMounts" -}}
- {name: data, mountPath: /bitnami/etcd}
{{- if not (regexMatch "(?m)mountPath: /tmp/?$" (toYaml .Values.extraVolumeMounts)) }}
- {name: stele-tmp, mountPath: /tmp}
{{- end }}
{{- if .Values.backup.existingSecret }}
- {name: backup-files, mountPath: /etc/stele/backup, readOnly: true}
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/*
A list of the context and the running StatefulSet: what tells this restore from others. Each
installation by Helm is another one, so that a used volume does not pass for restored.
*/}}
{{- define "stele.restoreId" -}}
{{- $root := first . }}
{{- $namespace := $root.Release.Namespace }}
{{- $point := toJson $root.Values.restore | sha256sum | trunc 16 }}
{{- $id := print $point (include "stele.seesCluster" $root | empty | ternary "" (randAlphaNum 12)) }}
{{- range (dig "spec" "template" "spec" "initContainers" (list dict) (last .) | first).env }}
  {{- if ne .name "HELM_RESTORE_ID" }}
  {{- else if hasPrefix $point .value }}
    {{- $id = .value }}
  {{- else if dig "status" "readyReplicas" 0 (last $) }}
    {{- fail (printf "restore: the pod has restored another point already. Install a release with another name; or uninstall this one, run `kubectl --namespace %s delete pvc data-%s-0`, which deletes its data, and install it again" $namespace (include "stele.fullname" $root)) }}
  {{- end }}
{{- end }}
{{- $id }}
{{- end -}}
