{{/* The pod of a job that runs `stele` as root: a list of the context, a name and the arguments. */}}
{{- define "stele.clientPod" -}}
{{- $root := index . 0 }}
{{- $name := index . 1 }}
{{- $words := index . 2 }}
{{- with $root }}
{{- $fullname := include "stele.fullname" . }}
{{- $client := .Values.auth.client }}
{{- $hooks := default dict .Values.hooks }}
{{- /* The component keeps the pod out of the members' Services. */}}
{{- $labels := dict "app.kubernetes.io/instance" .Release.Name "app.kubernetes.io/component" $name }}
{{- $tlsSecret := include "stele.tlsSecret" $client -}}
metadata:
  labels: {{- merge $labels (default dict $hooks.podLabels) (default dict .Values.podLabels) (default dict .Values.commonLabels) | toYaml | nindent 4 }}
  {{- with merge dict (default dict $hooks.podAnnotations) (default dict .Values.podAnnotations) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "stele.podSettings" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: {{ $name }}
      {{- include "stele.containerSettings" . | nindent 6 }}
      command:
        - stele
        {{- range $words }}
        - {{ quote . }}
        {{- end }}
        {{- $endpoints := list }}
        {{- range $ordinal := until (include "stele.replicas" . | int) }}
        {{- $endpoints = printf "%s://%s-%d.%s.%s:2379" (include "stele.scheme" $client) $fullname $ordinal (include "stele.headless" $root) (include "stele.domain" $root) | append $endpoints }}
        {{- end }}
        - --endpoints={{ join "," $endpoints }}
        {{- if $tlsSecret }}
        {{- if or $client.caFilename $client.enableAuthentication }}
        - --cacert=/etc/stele/client/{{ default "ca.crt" $client.caFilename }}
        {{- else }}
        {{- /* The Secret may have no CA, so the job trusts the members' own certificate. */}}
        - --cacert=/etc/stele/client/{{ $client.certFilename }}
        {{- end }}
        {{- if $client.enableAuthentication }}
        - --cert=/etc/stele/client/{{ $client.certFilename }}
        - --key=/etc/stele/client/{{ $client.certKeyFilename }}
        {{- end }}
        {{- else if $client.secureTransport }}
        - --insecure-skip-tls-verify
        {{- end }}
      env:
        {{- /* The size before the upgrade or rollback. If it stays, the cluster may be down. */}}
        - name: CURRENT_REPLICAS
          valueFrom:
            configMapKeyRef: {name: {{ $fullname }}-size, key: replicas, optional: true}
      {{- if include "stele.hasAuth" . }}
        - {name: STELE_USER, value: root}
        - name: STELE_PASSWORD
          valueFrom:
            secretKeyRef:
              name: {{ include "stele.passwordSecret" . | quote }}
              key: {{ include "stele.passwordKey" . | quote }}
      {{- end }}
      resources:
        {{- with $hooks.resources }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        requests: {cpu: 10m, memory: 32Mi}
        limits: {cpu: 500m, memory: 256Mi}
        {{- end }}
      {{- if $tlsSecret }}
      volumeMounts:
        - {name: client-tls, mountPath: /etc/stele/client, readOnly: true}
  volumes:
    - name: client-tls
      secret: {secretName: {{ quote $tlsSecret }}}
      {{- end }}
{{- end }}
{{- end -}}
