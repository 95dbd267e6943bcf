{{/* What the members and the jobs have in common. */}}
{{- define "stele.podSettings" -}}
automountServiceAccountToken: false
# Services would otherwise add STELE_* and ETCD_* variables, which look like settings.
enableServiceLinks: false
{{- with concat (default list .Values.global.imagePullSecrets) (default list .Values.image.pullSecrets) }}
imagePullSecrets:
  {{- range . }}
  - name: {{ (kindIs "map" . | ternary . (dict "name" .)).name | quote }}
  {{- end }}
{{- end }}
{{- if .Values.podSecurityContext.enabled }}
securityContext: {{- include "stele.securityContext" (list . .Values.podSecurityContext) | nindent 2 }}
{{- end }}
{{- range $name := list "priorityClassName" "runtimeClassName" "schedulerName" }}
{{- with get $.Values $name }}
{{ $name }}: {{ quote . }}
{{- end }}
{{- end }}
{{- if and (.Values.serviceAccount).name (not (.Values.serviceAccount).create) }}
serviceAccountName: {{ quote .Values.serviceAccount.name }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "stele.containerSettings" -}}
image: {{ include "stele.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- if .Values.containerSecurityContext.enabled }}
securityContext: {{- include "stele.securityContext" (list . .Values.containerSecurityContext) | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The TLS flags of one side: a dict of `values`, the flags' `prefix` and the `directory`. */}}
{{- define "stele.tlsFlags" -}}
{{- if include "stele.tlsSecret" .values }}
- --{{ .prefix }}cert-file={{ .directory }}/{{ .values.certFilename }}
- --{{ .prefix }}key-file={{ .directory }}/{{ .values.certKeyFilename }}
{{- if or .values.enableAuthentication (and .prefix .values.caFilename) }}
- --{{ .prefix }}trusted-ca-file={{ .directory }}/{{ default "ca.crt" .values.caFilename }}
- --{{ .prefix }}client-cert-auth
{{- end }}
{{- else if .values.secureTransport }}
- --{{ .prefix }}auto-tls
{{- end }}
{{- end -}}

{{/*
A list of the context and a security context. OpenShift assigns the user and the group, and refuses
pods that ask for 1001. Pods that it has admitted with that user keep it, as it owns their files.
*/}}
{{- define "stele.securityContext" -}}
{{- $root := first . }}
{{- $context := omit (last .) "enabled" }}
{{- $mode := default "auto" (($root.Values.global.compatibility).openshift).adaptSecurityContext }}
{{- $adapts := and (eq $mode "auto") ($root.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
{{- if $adapts }}
  {{- $live := lookup "apps/v1" "StatefulSet" $root.Release.Namespace (include "stele.fullname" $root) }}
  {{- if dig "status" "replicas" 0 $live }}
    {{- $adapts = not ((first $live.spec.template.spec.containers).securityContext).runAsUser }}
  {{- end }}
{{- end }}
{{- range $key := list "runAsUser" "runAsGroup" "fsGroup" }}
  {{- if or (eq $mode "force") (and $adapts (eq (get $context $key | toString) "1001")) }}
    {{- $context = omit $context $key }}
  {{- end }}
{{- end }}
{{- toYaml $context }}
{{- end -}}

{{/* The members' affinity: the value of that name, and the presets for what it leaves out. */}}
{{- define "stele.affinity" -}}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $preferred := "preferredDuringSchedulingIgnoredDuringExecution" }}
{{- $affinity := dict }}
{{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "stele.selector" . | fromYaml)) }}
{{- $preset := default (empty .Values.affinity | ternary "soft" "") .Values.podAntiAffinityPreset | toString }}
{{- if eq $preset "hard" }}
  {{- $_ := set $affinity "podAntiAffinity" (dict $required (list $apart)) }}
{{- else if $preset }}
  {{- $_ := set $affinity "podAntiAffinity" (dict $preferred (list (dict "weight" 100 "podAffinityTerm" $apart))) }}
{{- end }}
{{- $nodes := default dict .Values.nodeAffinityPreset }}
{{- if $nodes.type }}
  {{- $term := dict "matchExpressions" (list (dict "key" $nodes.key "operator" "In" "values" (toStrings $nodes.values))) }}
  {{- $hard := dict $required (dict "nodeSelectorTerms" (list $term)) }}
  {{- $soft := dict $preferred (list (dict "weight" 1 "preference" $term)) }}
  {{- $_ := set $affinity "nodeAffinity" (eq (toString $nodes.type) "hard" | ternary $hard $soft) }}
{{- end }}
{{- range $kind, $rules := default dict .Values.affinity }}
  {{- if $rules }}
    {{- $_ := set $affinity $kind $rules }}
  {{- end }}
{{- end }}
{{- toYaml $affinity }}
{{- end -}}

{{/* A list of the context, the name of a probe, its path and its default timing. */}}
{{- define "stele.probe" -}}
{{- $given := default dict (get (first .).Values (index . 1)) }}
{{- if ne (toString $given.enabled) "false" }}
{{- $timing := pick $given "initialDelaySeconds" "periodSeconds" "timeoutSeconds" "successThreshold" "failureThreshold" }}
{{- index . 1 }}:
  httpGet: {path: {{ index . 2 }}, port: metrics}
  {{- merge $timing (last .) | toYaml | nindent 2 }}
{{- end }}
{{- end -}}
