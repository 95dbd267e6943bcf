{{- /* Refuses what cannot take effect on the running release, before any hook has changed it. */}}
{{- $fullname := include "stele.fullname" . }}
{{- $namespace := .Release.Namespace }}
{{- with include "stele.live" . | fromJson }}
  {{- $peer := $.Values.auth.peer }}
  {{- $keepsScheme := get .flags "listen-peer-urls" | hasPrefix (print (include "stele.scheme" $peer) ":") }}
  {{- $keepsIssuer := eq (empty (get .secrets "peer-tls")) (empty (include "stele.tlsSecret" $peer)) }}
  {{- $formerCa := get .flags "peer-trusted-ca-file" }}
  {{- if and $keepsIssuer $formerCa }}
    {{- $former := lookup "v1" "Secret" $namespace (get .secrets "peer-tls").secretName | dig "data" (base $formerCa) "" | b64dec | trim }}
    {{- $next := lookup "v1" "Secret" $namespace $peer.existingSecret | dig "data" (default "ca.crt" $peer.caFilename) "" | b64dec | trim }}
    {{- $keepsIssuer = or (empty $former) (empty $next) }}
    {{- range regexFindAll "[A-Za-z0-9+/=]{100,}" (nospace $former) -1 }}
      {{- $keepsIssuer = or $keepsIssuer (contains . (nospace $next)) }}
    {{- end }}
  {{- end }}
  {{- $hasPeers := and .replicas (gt (max .replicas (include "stele.replicas" $)) 1) }}
  {{- if and $hasPeers (not (and $keepsScheme $keepsIssuer)) }}
    {{- fail (printf "auth.peer: members with the old and the new TLS settings cannot reach each other, so all must stop for this change. Run `kubectl --namespace %s delete statefulset %s --cascade=foreground`, which keeps persistent volumes, and upgrade with only auth.peer changed" $namespace $fullname) }}
  {{- end }}
  {{- $claim := (lookup "apps/v1" "StatefulSet" $namespace $fullname).spec.volumeClaimTemplates | default list | first }}
  {{- $wanted := $.Values.persistence }}
  {{- if ne (empty $claim) (empty $wanted.enabled) }}
    {{- fail "persistence.enabled cannot change, because the pods would start empty. Save a snapshot, and restore it into a new release" }}
  {{- else if $claim }}
    {{- $class := coalesce $.Values.global.storageClass $wanted.storageClass $.Values.global.defaultStorageClass "-" }}
    {{- $size := $claim.spec.resources.requests.storage }}
    {{- /* Kubernetes may have written the same size in another unit. */}}
    {{- $isResized := and (ne $size (toString $wanted.size)) (eq (regexFind "[^0-9].*" $size) (regexFind "[^0-9].*" (toString $wanted.size))) }}
    {{- if or $isResized (ne (default "-" $claim.spec.storageClassName) $class) }}
      {{- fail (printf "persistence: Kubernetes cannot change the size or class of a StatefulSet's volumes. Expand the claims yourself, run `kubectl --namespace %s delete statefulset %s --cascade=orphan`, and upgrade with only persistence changed" $namespace $fullname) }}
    {{- end }}
  {{- end }}
{{- else }}
  {{- $selector := include "stele.selector" . | fromYaml }}
  {{- range (lookup "apps/v1" "StatefulSet" $namespace "").items }}
    {{- $labels := default dict .spec.selector.matchLabels }}
    {{- /* A parent chart may add a second store under another name. */}}
    {{- $ignored := $.Chart.IsRoot | ternary "app.kubernetes.io/name" "" }}
    {{- if and (deepEqual (omit $labels $ignored) (omit $selector $ignored)) (ne .metadata.name $fullname) }}
      {{- fail (printf "the new name %s would replace the store %s with an empty one; keep nameOverride and fullnameOverride as they were" $fullname .metadata.name) }}
    {{- end }}
  {{- end }}
  {{- $orphan := (lookup "v1" "Pod" $namespace (print $fullname "-0")).spec }}
  {{- if and .Release.IsUpgrade $orphan (has "steled" (default list (first $orphan.containers).command)) }}
    {{- range $orphan.volumes }}
      {{- if and (eq .name "root") (ne .secret.secretName (include "stele.access" $ | fromJson | dig "passwordSecret" "")) }}
        {{- fail "auth.rbac cannot change while the StatefulSet is deleted; change it in a later upgrade" }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if .Values.restore.from }}
    {{- $claims := list }}
    {{- range $ordinal := untilStep 1 9 1 }}
      {{- with lookup "v1" "PersistentVolumeClaim" $namespace (printf "data-%s-%d" $fullname $ordinal) }}
        {{- $claims = append $claims .metadata.name }}
      {{- end }}
    {{- end }}
    {{- with $claims }}
      {{- fail (printf "restore.from: the volumes of an earlier cluster have this release's name. Restore under another name, or delete them with their data: kubectl --namespace %s delete pvc --ignore-not-found data-%s-0 %s" $namespace $fullname (join " " .)) }}
    {{- end }}
  {{- end }}
{{- end }}
