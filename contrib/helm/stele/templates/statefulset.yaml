{{- $fullname := include "stele.fullname" . }}
{{- $host := printf "$(POD_NAME).%s.%s" (include "stele.headless" .) (include "stele.domain" .) }}
{{- $client := include "stele.scheme" .Values.auth.client }}
{{- $peer := include "stele.scheme" .Values.auth.peer }}
# These values are not in the pod template, where changing them would restart every member.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $fullname }}-size
  labels: {{- include "stele.labels" . | nindent 4 }}
data:
  replicas: {{ include "stele.replicas" . | quote }}
  size-record: _replicas._tcp.{{ include "stele.sizeService" . }}.{{ include "stele.domain" . }}.
  backup-url: {{ default "" .Values.backup.url | quote }}
  backup-key: {{ default "" .Values.backup.keyFilename | quote }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $fullname }}
  labels: {{- include "stele.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "stele.headless" . }}
  replicas: {{ include "stele.replicas" . }}
  # One member alone has no quorum, so it would never become ready.
  podManagementPolicy: Parallel
  {{- with .Values.updateStrategy }}
  updateStrategy: {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    matchLabels: {{- include "stele.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "stele.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "stele.podSettings" . | nindent 6 }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity: {{- include "stele.affinity" . | nindent 8 }}
      {{- /* A pod that leaves the cluster may have to wait for another one that restarts. */}}
      terminationGracePeriodSeconds: {{ include "stele.given" .Values.terminationGracePeriodSeconds | default 200 }}
      {{- with .Values.restore.from }}
      {{- $live := lookup "apps/v1" "StatefulSet" $.Release.Namespace $fullname }}
      {{- if and $live (not (dig "spec" "template" "spec" "initContainers" list $live)) }}
      {{- fail "restore.from would stop this cluster; install a new release with it instead" }}
      {{- end }}
      {{- if ne (include "stele.replicas" $) "1" }}
      {{- fail "restore.from needs replicaCount=1; afterwards, remove it and raise replicaCount" }}
      {{- end }}
      {{- $url := printf "%s://%s:2380" $peer $host }}
      # A restore refuses a volume that has data, unless it comes from this very restore.
      initContainers:
        - name: restore
          {{- include "stele.containerSettings" $ | nindent 10 }}
          command:
            - stele
            - snapshot
            - restore
            - {{ quote . }}
            - --name=$(POD_NAME)
            - --data-dir=/bitnami/etcd/data
            - --initial-advertise-peer-urls={{ $url }}
            - --initial-cluster=$(POD_NAME)={{ $url }}
            {{- if contains "://" . }}
            {{- $to := $.Values.restore.to }}
            - {{ kindIs "float64" $to | ternary (int64 $to) $to | print "--to=" | quote }}
            - {{ print "--archive-id=" $.Values.restore.archiveId | quote }}
            {{- if $.Values.restore.oldUsers }}
            - --old-users
            {{- end }}
            {{- range include "stele.archiveFlags" $ | fromJsonArray }}
            - {{ quote . }}
            {{- end }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: HELM_RESTORE_ID, value: {{ include "stele.restoreId" (list $ $live) | quote }}}
          resources: {{- toYaml $.Values.resources | nindent 12 }}
          volumeMounts: {{- include "stele.dataMounts" $ | nindent 12 }}
      {{- end }}
      containers:
        - name: etcd
          {{- include "stele.containerSettings" . | nindent 10 }}
          command:
            - steled
            - --name=$(POD_NAME)
            - --data-dir=/bitnami/etcd/data
            - --import-etcd-data
            - --listen-client-urls={{ $client }}://0.0.0.0:2379
            - --listen-peer-urls={{ $peer }}://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls={{ $client }}://{{ $host }}:2379
            - --initial-advertise-peer-urls={{ $peer }}://{{ $host }}:2380
            {{- if regexMatch "^[0-9]$" (toString .Values.forceNewClusterOnPod) }}
            - --force-new-cluster-on={{ $fullname }}-{{ .Values.forceNewClusterOnPod }}
            {{- end }}
            {{- if include "stele.hasAuth" . }}
            - --initial-root-password-file=/etc/stele/root/password
            {{- end }}
            {{- include "stele.tlsFlags" (dict "values" .Values.auth.client "prefix" "" "directory" "/etc/stele/client") | nindent 12 }}
            {{- include "stele.tlsFlags" (dict "values" .Values.auth.peer "prefix" "peer-" "directory" "/etc/stele/peer") | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: STELE_REPLICAS
              valueFrom:
                configMapKeyRef: {name: {{ $fullname }}-size, key: replicas}
            # Not a flag, which an older image would refuse.
            - {name: STELE_DECLARED_DIR, value: /etc/stele/declared}
            {{- range $variable, $value := dict "LOG_LEVEL" .Values.logLevel "AUTO_COMPACTION_MODE" .Values.autoCompactionMode "AUTO_COMPACTION_RETENTION" .Values.autoCompactionRetention }}
            {{- if $value }}
            - name: ETCD_{{ $variable }}
              value: {{ kindIs "float64" $value | ternary (int64 $value) $value | quote }}
            {{- end }}
            {{- end }}
            {{- with .Values.extraEnvVars }}
            {{- tpl (toYaml .) $ | nindent 12 }}
            {{- end }}
          {{- if or .Values.extraEnvVarsCM .Values.extraEnvVarsSecret }}
          envFrom:
            {{- with .Values.extraEnvVarsCM }}
            - configMapRef: {name: {{ quote . }}}
            {{- end }}
            {{- with .Values.extraEnvVarsSecret }}
            - secretRef: {name: {{ quote . }}}
            {{- end }}
          {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # An import or a repair may take long, and begins again if it is interrupted.
          {{- include "stele.probe" (list . "startupProbe" "/livez" (dict "periodSeconds" 5 "failureThreshold" 720)) | nindent 10 }}
          {{- include "stele.probe" (list . "livenessProbe" "/livez" (dict "timeoutSeconds" 15 "failureThreshold" 8)) | nindent 10 }}
          {{- include "stele.probe" (list . "readinessProbe" "/readyz" (dict "periodSeconds" 5 "timeoutSeconds" 15)) | nindent 10 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            {{- include "stele.dataMounts" . | nindent 12 }}
            - {name: stele-declared, mountPath: /etc/stele/declared, readOnly: true}
            {{- if include "stele.hasAuth" . }}
            - {name: root, mountPath: /etc/stele/root, readOnly: true}
            {{- end }}
            {{- range $side := list "client" "peer" }}
            {{- if include "stele.tlsSecret" (get $.Values.auth $side) }}
            - {name: {{ $side }}-tls, mountPath: /etc/stele/{{ $side }}, readOnly: true}
            {{- end }}
            {{- end }}
      volumes:
        - {name: stele-tmp, emptyDir: {}}
        - {name: stele-declared, configMap: {name: {{ $fullname }}-size}}
        {{- if not .Values.persistence.enabled }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- if include "stele.hasAuth" . }}
        - name: root
          secret:
            secretName: {{ include "stele.passwordSecret" . | quote }}
            items: [{key: {{ include "stele.passwordKey" . | quote }}, path: password}]
        {{- end }}
        {{- range $side := list "client" "peer" }}
        {{- with include "stele.tlsSecret" (get $.Values.auth $side) }}
        - name: {{ $side }}-tls
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- end }}
        {{- with .Values.backup.existingSecret }}
        - name: backup-files
          secret: {secretName: {{ quote . }}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- with .Values.persistence }}
  {{- if .enabled }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- with .annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .labels }}
        labels: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{ toJson .accessModes }}
        {{- with coalesce $.Values.global.storageClass .storageClass $.Values.global.defaultStorageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        {{- with .selector }}
        selector: {{- toYaml . | nindent 10 }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .size }}}
  {{- end }}
  {{- end }}
{{- if .Values.pdb.create }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $fullname }}
  labels: {{- include "stele.labels" . | nindent 4 }}
spec:
  {{- with include "stele.given" .Values.pdb.minAvailable }}
  minAvailable: {{ . }}
  {{- else }}
  {{- /* Two members need each other for a quorum. */}}
  maxUnavailable: {{ include "stele.given" .Values.pdb.maxUnavailable | default (eq (include "stele.replicas" .) "2" | ternary 0 1) }}
  {{- end }}
  selector:
    matchLabels: {{- include "stele.selector" . | nindent 6 }}
{{- end }}
