{{- $fullname := include "stele.fullname" . }}
{{- $replicas := include "stele.replicas" . | int }}
{{- $client := .Values.auth.client }}
{{- $tlsSecret := include "stele.tlsSecret" $client }}
{{- if .Values.resizeJob.enabled }}
{{- $live := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $fullname) | int }}
{{- $isKnown := lookup "v1" "Service" .Release.Namespace $fullname }}
{{- /* An upgrade that keeps the size must also work while the cluster is down, as must one of a StatefulSet that was deleted. */}}
{{- $keepsSize := or (eq $live $replicas) (and $isKnown (eq $live 0)) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $fullname | trunc 56 | trimSuffix "-" }}-resize
  annotations:
    helm.sh/hook: pre-rollback{{ if not $keepsSize }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
        app.kubernetes.io/component: resize
    spec:
      {{- include "stele.podSettings" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: resize
          {{- include "stele.containerSettings" . | nindent 10 }}
          command:
            - stele
            - cluster
            - resize
            - {{ quote $replicas }}
            {{- $endpoints := list }}
            {{- range $ordinal := until $replicas }}
            {{- $endpoints = printf "%s://%s-%d.%s.%s:2379" (include "stele.scheme" $client) $fullname $ordinal (include "stele.headless" $) (include "stele.domain" $) | append $endpoints }}
            {{- end }}
            - --endpoints={{ join "," $endpoints }}
            {{- if $tlsSecret }}
            {{- if or $client.caFilename $client.enableAuthentication }}
            - --cacert=/etc/stele/client/{{ default "ca.crt" $client.caFilename }}
            {{- end }}
            {{- if $client.enableAuthentication }}
            - --cert=/etc/stele/client/{{ $client.certFilename }}
            - --key=/etc/stele/client/{{ $client.certKeyFilename }}
            {{- end }}
            {{- else if $client.secureTransport }}
            - --insecure-skip-tls-verify
            {{- end }}
          {{- if .Values.auth.rbac.create }}
          env:
            - {name: STELE_USER, value: root}
            - name: STELE_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: {{ include "stele.passwordSecret" . | quote }}
                  key: {{ include "stele.passwordKey" . | quote }}
          {{- end }}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          {{- if $tlsSecret }}
          volumeMounts:
            - {name: client-tls, mountPath: /etc/stele/client, readOnly: true}
      volumes:
        - name: client-tls
          secret: {secretName: {{ quote $tlsSecret }}}
          {{- end }}
{{- end }}
