{{/*
One line "PATH: PROBLEM" for each value that would have no effect. Takes a dict of `values`, the
`prefix` of their paths, and `known`, which is files/known-values.yaml.
*/}}
{{- define "stele.unusedValues" -}}
{{- $known := .known }}
{{- $used := join "|" $known.used | replace "." "\\." | printf "^(%s)$" }}
{{- $switches := join "|" $known.switches | replace "." "\\." | printf "^(%s)$" }}
{{- range $key, $value := .values }}
  {{- $path := print $.prefix $key }}
  {{- /* To turn a permission off is to turn a protection on. */}}
  {{- $forbids := and (kindIs "bool" $value) (hasPrefix "allow" (lower $key)) }}
  {{- if not (or $value $forbids) }}
  {{- else if contains "." $key }}
    {{- printf "%s: write the key %s as nested keys\n" $path $key }}
  {{- else if regexMatch $used $path }}
  {{- else if regexMatch $switches $path }}
    {{- if not (or (kindIs "bool" $value) (and (eq (toString $value) "true") (ne $path "auth.rbac.enabled"))) }}
      {{- printf "%s: must be true or false, without quotes\n" $path }}
    {{- end }}
  {{- else if hasKey $known.choices $path }}
    {{- if not (has (toString $value) (get $known.choices $path)) }}
      {{- printf "%s: can only be %s\n" $path (get $known.choices $path | join ", ") }}
    {{- end }}
  {{- else if kindIs "map" $value }}
    {{- $states := list (toString $value.enabled) (toString $value.create) }}
    {{- $isOff := and (has "false" $states) (not (has "true" $states)) (not (has $path $known.alwaysChecked)) }}
    {{- if or (not $isOff) (kindIs "string" $value.enabled) (kindIs "string" $value.create) }}
      {{- include "stele.unusedValues" (dict "values" $value "prefix" (print $path ".") "known" $known) }}
    {{- end }}
  {{- else }}
    {{- printf "%s: this chart has no such value" $path }}
    {{- with get $known.advice (splitList "." $path | first) }}; {{ . }}{{ end }}
    {{- "\n" }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* The same for values that other values defeat. */}}
{{- define "stele.defeatedValues" -}}
{{- $rbac := .Values.auth.rbac }}
{{- if not (include "stele.hasAuth" .) }}
  {{- /* --reuse-values brings the defaults of chart 0.3.0, which has `create: true` and no `hooks`. */}}
  {{- $asks := and $rbac.create (hasKey .Values "hooks") }}
  {{- if and (ne (toString $rbac.create) "false") (or $asks $rbac.rootPassword $rbac.existingSecret) }}
auth.rbac.enabled: false turns authentication off, although auth.rbac.create or a password asks for it; set auth.rbac.enabled=true, or auth.rbac.create=false
  {{- else if eq (toString $rbac.allowNoneAuthentication) "false" }}
auth.rbac.allowNoneAuthentication: is false, but authentication is off; set auth.rbac.enabled=true
  {{- end }}
  {{- if include "stele.ignoresClientCa" . }}
auth.client.caFilename: Bitnami's chart requires client certificates with it, but this store would be open to all; set auth.client.enableAuthentication=true
  {{- end }}
{{- end }}
{{- if regexMatch "name: ETCD_ROOT_PASSWORD" (toYaml .Values.extraEnvVars) }}
extraEnvVars: only Bitnami's image reads ETCD_ROOT_PASSWORD; set auth.rbac.existingSecret
{{- end }}
{{- if and (.Values.affinity).podAntiAffinity (eq (toString .Values.podAntiAffinityPreset) "hard") }}
podAntiAffinityPreset: affinity.podAntiAffinity replaces it; set only one
{{- end }}
{{- if and (.Values.affinity).nodeAffinity (.Values.nodeAffinityPreset).type }}
nodeAffinityPreset: affinity.nodeAffinity replaces it; set only one
{{- end }}
{{- if and (include "stele.given" .Values.pdb.minAvailable) (include "stele.given" .Values.pdb.maxUnavailable) }}
pdb.maxUnavailable: pdb.minAvailable replaces it; set only one
{{- end }}
{{- $policy := default dict .Values.networkPolicy }}
{{- if ne (toString $policy.enabled) "false" }}
  {{- range $name := list "ingressNSMatchLabels" "ingressNSPodMatchLabels" "ingressPodMatchLabels" }}
    {{- if and (get $policy $name) (ne (toString $policy.allowExternal) "false") }}
networkPolicy.{{ $name }}: restricts nothing without networkPolicy.allowExternal=false
    {{- end }}
  {{- end }}
  {{- if and $policy.ingressNSPodMatchLabels (not $policy.ingressNSMatchLabels) }}
networkPolicy.ingressNSPodMatchLabels: needs networkPolicy.ingressNSMatchLabels
  {{- end }}
  {{- if and $policy.extraEgress (ne (toString $policy.allowExternalEgress) "false") }}
networkPolicy.extraEgress: restricts nothing without networkPolicy.allowExternalEgress=false
  {{- end }}
{{- end }}
{{- end -}}

{{- define "stele.ignoresClientCa" -}}
{{- $client := .Values.auth.client }}
{{- $byVariable := regexMatch "name: (ETCD|STELE)_TRUSTED_CA_FILE" (toYaml .Values.extraEnvVars) }}
{{- if and (include "stele.tlsSecret" $client) $client.caFilename (not $client.enableAuthentication) (not $byVariable) }}true{{ end }}
{{- end -}}

{{/* The lines of both, as a JSON list. */}}
{{- define "stele.ignoredValues" -}}
{{- $known := .Files.Get "files/known-values.yaml" | fromYaml }}
{{- $unused := include "stele.unusedValues" (dict "values" .Values "prefix" "" "known" $known) }}
{{- print $unused (include "stele.defeatedValues" .) | splitList "\n" | compact | toJson }}
{{- end -}}

{{/* The text of a value, which is empty unless it was given. Unlike `if`, this counts 0 as given. */}}
{{- define "stele.given" -}}
{{- if not (kindIs "invalid" .) }}{{ . }}{{ end -}}
{{- end -}}
