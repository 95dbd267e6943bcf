{{/*
How a hook reaches the members, as a JSON object: `scheme`; `tlsSecret` with its files `ca`, `cert`
and `key`; and `passwordSecret` with `passwordKey`. This is what the values ask for.
*/}}
{{- define "stele.access" -}}
{{- $client := .Values.auth.client }}
{{- $access := dict "scheme" (include "stele.scheme" $client) }}
{{- with include "stele.tlsSecret" $client }}
  {{- /* The Secret may have no CA. A hook then trusts the members' own certificate. */}}
  {{- $ca := default (empty $client.enableAuthentication | ternary $client.certFilename "ca.crt") $client.caFilename }}
  {{- $_ := merge $access (dict "tlsSecret" . "ca" $ca) }}
  {{- if $client.enableAuthentication }}
    {{- $_ := merge $access (dict "cert" $client.certFilename "key" $client.certKeyFilename) }}
  {{- end }}
{{- end }}
{{- if include "stele.hasAuth" . }}
  {{- $_ := merge $access (dict "passwordSecret" (include "stele.passwordSecret" .) "passwordKey" (include "stele.passwordKey" .)) }}
{{- end }}
{{- toJson $access }}
{{- end -}}

{{/* The `flags`, `secrets` and `replicas` of this chart's running StatefulSet, as JSON; or {}. */}}
{{- define "stele.live" -}}
{{- $live := dict }}
{{- with (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "stele.fullname" .)).spec }}
  {{- $command := default list (first .template.spec.containers).command }}
  {{- if has "steled" $command }}
    {{- $live = dict "flags" dict "secrets" dict "replicas" .replicas }}
    {{- range $command }}
      {{- $parts := trimPrefix "--" . | splitList "=" }}
      {{- $_ := set $live.flags (first $parts) (last $parts) }}
    {{- end }}
    {{- range .template.spec.volumes }}
      {{- $_ := set $live.secrets .name .secret }}
    {{- end }}
  {{- end }}
{{- end }}
{{- toJson $live }}
{{- end -}}

{{/* As stele.access, for the members that run before an upgrade. */}}
{{- define "stele.liveAccess" -}}
{{- $access := include "stele.access" . | fromJson }}
{{- with include "stele.live" . | fromJson }}
  {{- $wanted := $access }}
  {{- $flags := .flags }}
  {{- $access = dict "scheme" (get $flags "listen-client-urls" | splitList ":" | first) }}
  {{- with get .secrets "client-tls" }}
    {{- $cert := get $flags "cert-file" | base }}
    {{- $_ := merge $access (dict "tlsSecret" .secretName "ca" (eq .secretName (toString $wanted.tlsSecret) | ternary $wanted.ca $cert)) }}
    {{- with get $flags "trusted-ca-file" }}
      {{- $_ := mergeOverwrite $access (dict "ca" (base .) "cert" $cert "key" (get $flags "key-file" | base)) }}
    {{- end }}
  {{- end }}
  {{- with .secrets.root }}
    {{- /* The user may have deleted the former Secret already. */}}
    {{- $exists := lookup "v1" "Secret" $.Release.Namespace .secretName }}
    {{- $former := dict "passwordSecret" .secretName "passwordKey" (first .items).key }}
    {{- $_ := merge $access (empty $exists | ternary (pick $wanted "passwordSecret" "passwordKey") $former) }}
  {{- end }}
{{- end }}
{{- toJson $access }}
{{- end -}}

{{/* A list of the context and an access: root's password as its Secret has it now, in base64. */}}
{{- define "stele.storedPassword" -}}
{{- $access := last . }}
{{- if $access.passwordSecret }}
  {{- lookup "v1" "Secret" (first .).Release.Namespace $access.passwordSecret | dig "data" $access.passwordKey "" }}
{{- end }}
{{- end -}}
