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
securityContext: {{- omit .Values.podSecurityContext "enabled" | toYaml | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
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
securityContext: {{- omit .Values.containerSecurityContext "enabled" | toYaml | nindent 2 }}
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
