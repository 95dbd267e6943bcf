# This Service has no pods. Its port is the number of members, which a stopping pod reads from DNS.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "stele.sizeService" . }}
  {{- /* The component keeps it apart from the Services that clients and monitors select. */}}
  labels: {{- set (include "stele.labels" . | fromYaml) "app.kubernetes.io/component" "resize" | toYaml | nindent 4 }}
spec:
  ports:
    - {name: replicas, port: {{ include "stele.replicas" . }}, protocol: TCP}
