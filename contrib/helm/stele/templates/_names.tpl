{{- define "stele.name" -}}
{{- default "etcd" .Values.nameOverride | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- define "stele.fullname" -}}
{{- $name := include "stele.name" . -}}
{{- $derived := ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name) -}}
{{- default $derived .Values.fullnameOverride | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- define "stele.headless" -}}
{{- printf "%s-headless" (include "stele.fullname" .) | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- define "stele.sizeService" -}}
{{- include "stele.fullname" . | trunc 58 | trimSuffix "-" }}-size
{{- end -}}

{{/* Empty if the chart is only rendered, without access to the cluster. */}}
{{- define "stele.seesCluster" -}}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}true{{ end -}}
{{- end -}}

{{- define "stele.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "stele.selector" -}}
app.kubernetes.io/name: {{ include "stele.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: etcd
{{- end -}}

{{- define "stele.labels" -}}
{{ include "stele.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{- define "stele.image" -}}
{{- $image := .Values.image -}}
{{- $repository := required "image.repository is required: build Stele's image with `./dev package --image`, push it, and name it here" $image.repository -}}
{{- if regexMatch "(^|/)(bitnami[a-z]*|milvusdb|openebs)/etcd$" $repository -}}
{{- fail "image.repository still names Bitnami's etcd: set it and image.tag to Stele's image" -}}
{{- end -}}
{{- with default $image.registry .Values.global.imageRegistry }}{{ . }}/{{ end }}{{ $repository -}}
{{- if $image.digest }}@{{ $image.digest }}{{ else }}:{{ default .Chart.AppVersion $image.tag }}{{ end -}}
{{- end -}}

{{- define "stele.replicas" -}}
{{- if not (regexMatch "^[1-9]$" (toString .Values.replicaCount)) -}}
{{- fail "replicaCount must be from 1 to 9" -}}
{{- end -}}
{{- .Values.replicaCount -}}
{{- end -}}

{{/* These two take .Values.auth.client or .Values.auth.peer. */}}
{{- define "stele.scheme" -}}
{{- ternary "https" "http" .secureTransport -}}
{{- end -}}

{{- define "stele.tlsSecret" -}}
{{- if and .secureTransport (not .useAutoTLS) -}}
{{- required "secureTransport needs existingSecret or useAutoTLS" .existingSecret -}}
{{- else if .enableAuthentication -}}
{{- fail "enableAuthentication needs secureTransport and existingSecret, without useAutoTLS" -}}
{{- end -}}
{{- end -}}

{{/* Older versions of Bitnami's chart call it `enabled`, and parent charts still set that. */}}
{{- define "stele.hasAuth" -}}
{{- $rbac := .Values.auth.rbac -}}
{{- if kindIs "bool" $rbac.enabled | ternary $rbac.enabled (or $rbac.create (eq (toString $rbac.create) "")) }}true{{ end -}}
{{- end -}}

{{- define "stele.clientPort" -}}
{{- default .Values.service.ports.client .Values.service.port -}}
{{- end -}}

{{- define "stele.passwordSecret" -}}
{{- default (include "stele.fullname" .) .Values.auth.rbac.existingSecret -}}
{{- end -}}

{{- define "stele.passwordKey" -}}
{{- default "etcd-root-password" .Values.auth.rbac.existingSecretPasswordKey -}}
{{- end -}}

{{/* A selector for these labels, whose values --set may have made booleans or numbers. */}}
{{- define "stele.matchLabels" -}}
{matchLabels: { {{- range $key, $value := . }}{{ quote $key }}: {{ quote $value }}, {{ end -}} }}
{{- end -}}
