{{/*
The templates of Bitnami's chart with which parent charts find the store. All charts of a release
share these names, and Helm lets the definition with the shortest path win. This file lies so deep
that the library of a sibling chart wins, on whose details that sibling may rely.
*/}}
{{- define "common.names.name" -}}
{{- .Values.nameOverride | default (eq .Chart.Name "stele" | ternary "etcd" .Chart.Name) | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- define "common.names.fullname" -}}
{{- $names := dict "nameOverride" (include "common.names.name" .) "fullnameOverride" .Values.fullnameOverride -}}
{{- include "stele.fullname" (dict "Release" .Release "Values" $names) -}}
{{- end -}}

{{- define "etcd.secretName" }}{{ include "stele.passwordSecret" . }}{{ end -}}
{{- define "etcd.secretPasswordKey" }}{{ include "stele.passwordKey" . }}{{ end -}}
{{- define "etcd.clientProtocol" }}{{ include "stele.scheme" .Values.auth.client }}{{ end -}}
