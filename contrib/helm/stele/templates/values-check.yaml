{{- range $name, $instead := dict "disasterRecovery" "backup.url" "startFromSnapshot" "restore.from" }}
{{- if (default dict (get $.Values $name)).enabled }}
{{- fail (printf "%s is not supported, so set %s instead: see docs/helm.md" $name $instead) }}
{{- end }}
{{- end }}
{{- /* A warning would not do: Helm prints no notes for a dependency, or for `helm template`. */}}
{{- $allowed := .Values.allowIgnoredValues }}
{{- $refused := list }}
{{- range $line := include "stele.ignoredValues" . | fromJsonArray }}
  {{- $isAllowed := eq (toString $allowed) "true" }}
  {{- range kindIs "slice" $allowed | ternary $allowed list }}
    {{- $isAllowed = or $isAllowed (hasPrefix (print . ":") $line) (hasPrefix (print . ".") $line) }}
  {{- end }}
  {{- if not $isAllowed }}
    {{- $refused = append $refused $line }}
  {{- end }}
{{- end }}
{{- with $refused }}
{{- fail (printf "these values would have no effect:\n  %s\nCorrect or empty them. To install without their effect, set allowIgnoredValues to true, or to a list of their names." (join "\n  " .)) }}
{{- end }}
