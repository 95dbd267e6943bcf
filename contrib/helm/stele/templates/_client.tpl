{{/* The pod of a job that runs `stele` as root: a list of the context, a name and the arguments. */}}
{{- define "stele.clientPod" -}}
{{- $root := index . 0 }}
{{- $name := index . 1 }}
{{- $words := index . 2 }}
{{- with $root }}
{{- $fullname := include "stele.fullname" . }}
{{- $client := .Values.auth.client }}
{{- $tlsSecret := include "stele.tlsSecret" $client -}}
metadata:
  labels:
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
    app.kubernetes.io/component: {{ $name }}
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
        {{- end }}
        {{- if $client.enableAuthentication }}
        - --cert=/etc/stele/client/{{ $client.certFilename }}
        - --key=/etc/stele/client/{{ $client.certKeyFilename }}
        {{- end }}
        {{- else if $client.secureTransport }}
        - --insecure-skip-tls-verify
        {{- end }}
      {{- if include "stele.hasAuth" . }}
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
{{- end -}}
