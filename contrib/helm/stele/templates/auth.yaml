{{- /* The store keeps root's password and whether authentication is on, so a hook changes them. */}}
{{- $fullname := include "stele.fullname" . }}
{{- $wanted := include "stele.access" . | fromJson }}
{{- $live := include "stele.liveAccess" . | fromJson }}
{{- $runs := include "stele.live" . | fromJson }}
{{- $former := include "stele.storedPassword" (list . $live) }}
{{- $rbac := .Values.auth.rbac }}
{{- $isHelm := include "stele.seesCluster" . }}
{{- $patience := list "--dial-timeout=20s" "--command-timeout=20s" }}
{{- if $wanted.passwordSecret }}
{{- $password := include "stele.storedPassword" (list . $wanted) }}
{{- $source := dict "name" $wanted.passwordSecret "key" $wanted.passwordKey }}
{{- $words := concat (list "cluster" "auth" "on" "--root-password-file=/etc/stele/next/password") $patience }}
{{- if not $rbac.existingSecret }}
{{- $given := default "" $rbac.rootPassword | toString | b64enc }}
{{- $password = coalesce $given $former $password (randAlphaNum 24 | b64enc) }}
{{- if and (not $runs) $former (ne $former $password) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $fullname)) }}
{{- fail (printf "auth.rbac.rootPassword differs from the Secret %s, which belongs to the existing volumes. Leave the value out, and change it in a later upgrade. If the data has that password already, delete the Secret" $fullname) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $fullname }}
  labels: {{- include "stele.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive the release, and hold the hash of this password.
    helm.sh/resource-policy: keep
{{- if not (or $given $isHelm) }}
    argocd.argoproj.io/sync-options: Prune=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    kubernetes.io/description: >-
      Each rendering makes up another password, so Kubernetes must refuse to change this Secret.
      To apply the chart again, set auth.rbac.existingSecret={{ $fullname }}.
{{- /* A Secret's type cannot change. Unlike with `immutable`, the kubelet keeps watching it. */}}
type: stele/generated-{{ randAlphaNum 12 | lower }}
{{- else }}
type: {{ lookup "v1" "Secret" .Release.Namespace $fullname | dig "type" "Opaque" }}
{{- end }}
data:
  {{ $wanted.passwordKey }}: {{ quote $password }}
{{- end }}
{{- $changes := and $runs $former (ne $former $password) }}
{{- /* A rollback brings back this revision's Secret. Only Helm, which sees the cluster, rolls back. */}}
{{- $hasCommand := not (regexMatch "^0\\.[1-4]\\." (toString .Values.image.tag)) }}
{{- $rollsBack := and $isHelm $hasCommand .Values.resizeJob.enabled (not $rbac.existingSecret) }}
{{- if and (not $rbac.existingSecret) (or $changes $rollsBack) }}
{{- $source = dict "name" (print $fullname "-next") "key" "password" }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $source.name }}
  annotations:
    helm.sh/hook: pre-rollback{{ if $changes }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  password: {{ quote $password }}
{{- end }}
{{- if $changes }}
---
{{- /* An existingSecret may be one that a parent chart creates in this upgrade. */}}
{{ include "stele.job" (dict "root" . "name" "auth" "on" (empty $password | ternary "post-upgrade" "pre-upgrade") "weight" 1 "words" $words "access" $live "nextPassword" $source) }}
{{- end }}
{{- if $rollsBack }}
---
{{ include "stele.job" (dict "root" . "name" "reauth" "on" "pre-rollback" "weight" 1 "words" $words "access" $wanted "nextPassword" $source) }}
{{- end }}
{{- else if $live.passwordSecret }}
{{ include "stele.job" (dict "root" . "name" "auth" "on" "pre-upgrade" "weight" 1 "words" (concat (list "auth" "disable") $patience) "access" $live) }}
{{- end }}
