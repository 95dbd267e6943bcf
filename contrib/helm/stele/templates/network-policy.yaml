{{- $policy := default dict .Values.networkPolicy }}
{{- $limitsClients := eq (toString $policy.allowExternal) "false" }}
{{- $limitsEgress := eq (toString $policy.allowExternalEgress) "false" }}
{{- if and (ne (toString $policy.enabled) "false") (or $policy.enabled $limitsClients $limitsEgress $policy.extraIngress) }}
{{- $members := dict "matchLabels" (include "stele.selector" . | fromYaml) | toJson }}
{{- $metrics := .Values.metrics }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "stele.fullname" . }}
  labels: {{- include "stele.labels" . | nindent 4 }}
spec:
  podSelector: {{ $members }}
  policyTypes: [Ingress, Egress]
  ingress:
    # The peer port bypasses authentication, so it is never open to clients.
    - ports: [{port: 2379}, {port: 2380}]
      from: [{podSelector: {{ $members }}}]
    - ports: [{port: 2379}]
      {{- if $limitsClients }}
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/instance: {{ quote .Release.Name }}}
            matchExpressions:
              - {key: app.kubernetes.io/component, operator: In, values: [resize, backup]}
        {{- if ne (toString $policy.addExternalClientAccess) "false" }}
        - podSelector:
            matchLabels: { {{- include "stele.fullname" . | trunc 56 }}-client: "true"}
        {{- end }}
        {{- with $policy.ingressPodMatchLabels }}
        - podSelector: {{ include "stele.matchLabels" . }}
        {{- end }}
        {{- with $policy.ingressNSMatchLabels }}
        - namespaceSelector: {{ include "stele.matchLabels" . }}
          {{- with $policy.ingressNSPodMatchLabels }}
          podSelector: {{ include "stele.matchLabels" . }}
          {{- end }}
        {{- end }}
      {{- end }}
    {{- if or (not $limitsClients) $metrics.enabled ($metrics.serviceMonitor).enabled ($metrics.podMonitor).enabled }}
    - ports: [{port: 2381}]
    {{- end }}
    {{- with $policy.extraIngress }}
    {{- tpl (toYaml .) $ | nindent 4 }}
    {{- end }}
  egress:
    {{- if $limitsEgress }}
    - to: [{podSelector: {{ $members }}}]
    # OpenShift's DNS pods listen on 5353.
    - ports: [{port: 53, protocol: UDP}, {port: 53}, {port: 5353, protocol: UDP}, {port: 5353}]
    {{- with $policy.extraEgress }}
    {{- tpl (toYaml .) $ | nindent 4 }}
    {{- end }}
    {{- else }}
    - {}
    {{- end }}
{{- end }}
