{{- if and (include "stele.hasAuth" .) (not .Values.auth.rbac.existingSecret) }}
{{- $name := include "stele.fullname" . }}
{{- $key := include "stele.passwordKey" . }}
{{- $stored := dig "data" $key "" (lookup "v1" "Secret" .Release.Namespace $name) }}
{{- $given := default "" .Values.auth.rbac.rootPassword | toString | b64enc }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "stele.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive the release, and hold the hash of this password.
    helm.sh/resource-policy: keep
data:
  {{ $key }}: {{ coalesce $given $stored (randAlphaNum 24 | b64enc) | quote }}
{{- end }}
