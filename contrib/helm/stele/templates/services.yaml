apiVersion: v1
kind: Service
metadata:
  name: {{ include "stele.fullname" . }}
  labels: {{- include "stele.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- if eq .Values.service.type "LoadBalancer" }}
  loadBalancerSourceRanges: {{ toJson .Values.service.loadBalancerSourceRanges }}
  {{- end }}
  selector: {{- include "stele.selector" . | nindent 4 }}
  ports:
    - name: client
      port: {{ include "stele.clientPort" . }}
      targetPort: client
      {{- if ne .Values.service.type "ClusterIP" }}
      {{- with .Values.service.nodePorts.client }}
      nodePort: {{ . }}
      {{- end }}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "stele.headless" . }}
  labels: {{- include "stele.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A member becomes ready only after it has reached the others by name.
  publishNotReadyAddresses: true
  selector: {{- include "stele.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
