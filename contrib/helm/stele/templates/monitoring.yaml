{{- with .Values.metrics.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "stele.fullname" $ }}
  labels:
    {{- include "stele.labels" $ | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "stele.selector" $ | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ .interval }}
      # The alert rules tell clusters apart by this label.
      relabelings:
        - targetLabel: job
          replacement: stele/{{ $.Release.Namespace }}/{{ include "stele.fullname" $ }}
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
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec: {{- $.Files.Get "files/stele-alerts.yml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}
