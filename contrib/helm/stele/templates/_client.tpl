{{/*
A hook that runs `stele` as root. Takes a dict of the `root` context, a `name`, the events that it
runs `on`, its `words` and its `access` (_access.tpl); and optionally a `weight`, `retries`, and the
`name` and `key` of a Secret with the `nextPassword`.
*/}}
{{- define "stele.job" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "stele.fullname" .root | trunc 56 | trimSuffix "-" }}-{{ .name }}
  annotations:
    helm.sh/hook: {{ .on }}
    helm.sh/hook-weight: {{ default 0 .weight | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: {{ default 0 .retries }}
  {{- if ne .name "backup" }}
  # A hook that cannot start must not act after Helm has given up, by default after five minutes.
  activeDeadlineSeconds: 280
  {{- end }}
  template: {{- include "stele.clientPod" . | nindent 4 }}
{{- end -}}

{{- define "stele.clientPod" -}}
{{- $root := .root }}
{{- $access := .access }}
{{- with $root }}
{{- $fullname := include "stele.fullname" . }}
{{- $hooks := default dict .Values.hooks }}
{{- /* The component keeps the pod out of the members' Services. The network policy of an earlier
chart admits only these two. */}}
{{- $labels := dict "app.kubernetes.io/instance" .Release.Name "app.kubernetes.io/component" (eq $.name "backup" | ternary "backup" "resize") -}}
metadata:
  labels: {{- merge $labels (default dict $hooks.podLabels) (default dict .Values.podLabels) (default dict .Values.commonLabels) | toYaml | nindent 4 }}
  {{- with merge dict (default dict $hooks.podAnnotations) (default dict .Values.podAnnotations) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- include "stele.podSettings" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: {{ $.name }}
      {{- include "stele.containerSettings" . | nindent 6 }}
      command:
        - stele
        {{- range $.words }}
        - {{ quote . }}
        {{- end }}
        {{- $endpoints := list }}
        {{- range $ordinal := until (include "stele.replicas" . | int) }}
        {{- $endpoints = printf "%s://%s-%d.%s.%s:2379" $access.scheme $fullname $ordinal (include "stele.headless" $root) (include "stele.domain" $root) | append $endpoints }}
        {{- end }}
        - --endpoints={{ join "," $endpoints }}
        {{- if $access.tlsSecret }}
        - --cacert=/etc/stele/client/{{ $access.ca }}
        {{- if $access.cert }}
        - --cert=/etc/stele/client/{{ $access.cert }}
        - --key=/etc/stele/client/{{ $access.key }}
        {{- end }}
        {{- else if eq $access.scheme "https" }}
        - --insecure-skip-tls-verify
        {{- end }}
      env:
        {{- /* The size before the upgrade or rollback. If it stays, the cluster may be down. */}}
        - name: CURRENT_REPLICAS
          valueFrom:
            configMapKeyRef: {name: {{ $fullname }}-size, key: replicas, optional: true}
      {{- /* After `helm install`, the job takes over only for a cluster that has no archive of its own. */}}
      {{- if and (eq $.name "backup") (not (and .Release.IsInstall (include "stele.seesCluster" .))) }}
        - {name: HELM_SYNC, value: "1"}
      {{- end }}
      {{- if $access.passwordSecret }}
        - {name: STELE_USER, value: root}
        - name: STELE_PASSWORD
          valueFrom:
            secretKeyRef:
              name: {{ quote $access.passwordSecret }}
              key: {{ quote $access.passwordKey }}
      {{- end }}
      resources:
        {{- with $hooks.resources }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        requests: {cpu: 10m, memory: 32Mi}
        limits: {cpu: 500m, memory: 256Mi}
        {{- end }}
      {{- if or $access.tlsSecret $.nextPassword }}
      volumeMounts:
        {{- if $access.tlsSecret }}
        - {name: client-tls, mountPath: /etc/stele/client, readOnly: true}
        {{- end }}
        {{- if $.nextPassword }}
        - {name: next, mountPath: /etc/stele/next, readOnly: true}
        {{- end }}
  volumes:
    {{- with $access.tlsSecret }}
    - name: client-tls
      secret: {secretName: {{ quote . }}}
    {{- end }}
    {{- with $.nextPassword }}
    - name: next
      secret: {secretName: {{ quote .name }}, items: [{key: {{ quote .key }}, path: password}]}
    {{- end }}
      {{- end }}
{{- end }}
{{- end -}}
