{{- range $kind, $endpoints := dict "serviceMonitor" "endpoints" "podMonitor" "podMetricsEndpoints" }}
{{- with get $.Values.metrics $kind }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: {{ title $kind }}
metadata:
  name: {{ include "stele.fullname" $ }}
  labels:
    {{- include "stele.labels" $ | nindent 4 }}
    {{- with merge dict (default dict .labels) (default dict .additionalLabels) }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "stele.selector" $ | nindent 6 }}
  {{ $endpoints }}:
    - port: metrics
      interval: {{ default "30s" .interval }}
      {{- with .scrapeTimeout }}
      scrapeTimeout: {{ . }}
      {{- end }}
      # The alert rules tell clusters apart by this label.
      relabelings:
        - targetLabel: job
          replacement: stele/{{ $.Release.Namespace }}/{{ include "stele.fullname" $ }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "stele.fullname" $ }}
  labels:
    {{- include "stele.labels" $ | nindent 4 }}
    {{- with merge dict (default dict .labels) (default dict .additionalLabels) }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec: {{- $.Files.Get "files/stele-alerts.yml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}
