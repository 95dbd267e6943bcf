# The names and defaults are those of Bitnami's etcd chart, where it has the value. See docs/helm.md.
# A switch whose default is "" takes true or false. The chart can then tell that you have set it.

# The chart refuses values that would have no effect. true accepts them all, and a list those named.
allowIgnoredValues: false

global:
  imageRegistry: ""
  imagePullSecrets: []
  defaultStorageClass: ""
  compatibility:
    openshift:
      # Whether to let OpenShift choose the user and the group: auto, force or disabled.
      adaptSecurityContext: auto

image:
  registry: ""
  # Required. `./dev package --image` builds the image; push it where your nodes can pull it.
  repository: ""
  # Empty: the chart's appVersion.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# With this name the Service is RELEASE-etcd, as in Bitnami's chart.
nameOverride: etcd
fullnameOverride: ""
clusterDomain: cluster.local
commonLabels: {}

replicaCount: 1

# The hook that changes the membership before the number of pods changes. Without it, run
# `stele cluster resize` yourself.
resizeJob:
  enabled: true

# The pods of the hooks also get commonLabels, podLabels and podAnnotations, which these override.
hooks:
  podLabels: {}
  podAnnotations: {}
  # Empty: requests of 10m and 32Mi, and limits of 500m and 256Mi.
  resources: {}

# After a majority has lost its data: the ordinal of the pod whose data is to be kept.
forceNewClusterOnPod: ""

backup:
  # s3://BUCKET/FOLDER, or file:///PATH on one of extraVolumes that all pods share.
  url: ""
  keep: 7d
  s3Endpoint: ""
  s3Region: ""
  s3VirtualHosted: false
  s3InstanceRole: false
  # AES256, aws:kms or the ID of a KMS key.
  s3Encryption: ""
  # How often a restore is proven. Empty: every 12 hours.
  verifyEvery: ""
  # A Secret, and the names of its files: one like ~/.aws/credentials, the CA of the S3 server, and
  # the key that encrypts the archive.
  existingSecret: ""
  credentialsFilename: ""
  caFilename: ""
  keyFilename: ""
  # A new URL needs these to go without a key, or to be on the disk of a member's volume.
  unencrypted: false
  sameDisk: false

# For a new release with replicaCount 1. It reaches an archive with the values under `backup`, and
# becomes production at backup.url. Leave that empty for a rehearsal.
restore:
  # The URL of an archive, or the path of a snapshot on one of extraVolumes.
  from: ""
  to: latest
  archiveId: ""
  # Restore the users of the point instead of the newest, as with --old-users.
  oldUsers: false

auth:
  rbac:
    # Add the user root and enable authentication before the first client is served. Empty: true.
    create: ""
    # Empty: generated once, and kept in the Secret. An upgrade with another value changes it.
    rootPassword: ""
    existingSecret: ""
    existingSecretPasswordKey: etcd-root-password
  # The certificate must be valid for RELEASE-etcd.NAMESPACE.svc.cluster.local and
  # *.RELEASE-etcd-headless.NAMESPACE.svc.cluster.local.
  client:
    secureTransport: false
    useAutoTLS: false
    existingSecret: ""
    # Require client certificates from the CA in caFilename.
    enableAuthentication: false
    certFilename: cert.pem
    certKeyFilename: key.pem
    caFilename: ""
  peer:
    secureTransport: false
    useAutoTLS: false
    existingSecret: ""
    enableAuthentication: false
    certFilename: cert.pem
    certKeyFilename: key.pem
    caFilename: ""

autoCompactionMode: ""
autoCompactionRetention: ""
logLevel: info

# Any flag of steled, as ETCD_* or STELE_*.
extraEnvVars: []
extraEnvVarsCM: ""
extraEnvVarsSecret: ""
extraVolumes: []
extraVolumeMounts: []

persistence:
  enabled: true
  storageClass: ""
  accessModes: [ReadWriteOnce]
  size: 8Gi
  annotations: {}
  labels: {}
  selector: {}

resources:
  requests: {cpu: 100m, memory: 512Mi}

service:
  type: ClusterIP
  ports:
    client: 2379
  nodePorts:
    client: ""
  loadBalancerSourceRanges: []
  annotations: {}

# With a policy, only members reach the peer port.
networkPolicy:
  # Empty: true if one of the values below restricts traffic or adds a rule.
  enabled: ""
  # false: only the pods that the next four values select reach the client port.
  allowExternal: true
  # Pods of this namespace with the label RELEASE-etcd-client=true.
  addExternalClientAccess: true
  ingressPodMatchLabels: {}
  # Namespaces, and optionally the pods in them.
  ingressNSMatchLabels: {}
  ingressNSPodMatchLabels: {}
  extraIngress: []
  # false: members reach only each other, DNS and extraEgress, which must include a backup's server.
  allowExternalEgress: true
  extraEgress: []

pdb:
  create: true
  # Set at most one. Empty: one pod may be evicted, but none of two.
  minAvailable: ""
  maxUnavailable: ""

podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
affinity: {}
# soft prefers different nodes, and hard requires them. Empty: soft, unless affinity is set.
podAntiAffinityPreset: ""
# Prefers (soft) or requires (hard) nodes whose label `key` has one of the values.
nodeAffinityPreset:
  type: ""
  key: ""
  values: []
schedulerName: ""
runtimeClassName: ""
# Empty: 200. Only a pod that leaves the cluster takes more than 20 s.
terminationGracePeriodSeconds: ""
updateStrategy: {}
serviceAccount:
  # Of an account that exists.
  name: ""

# Each takes `enabled`, and Kubernetes' fields for timing, such as periodSeconds.
startupProbe: {}
livenessProbe: {}
readinessProbe: {}

podSecurityContext:
  enabled: true
  fsGroup: 1001
  fsGroupChangePolicy: OnRootMismatch
containerSecurityContext:
  enabled: true
  runAsUser: 1001
  runAsGroup: 1001
  runAsNonRoot: true
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}

metrics:
  # Port 2381 always serves metrics. This, or a monitor, opens it in the network policy.
  enabled: false
  # These three need the Prometheus Operator. Empty: false.
  serviceMonitor:
    enabled: ""
    interval: 30s
    scrapeTimeout: ""
    labels: {}
  podMonitor:
    enabled: ""
    interval: 30s
    scrapeTimeout: ""
    labels: {}
  prometheusRule:
    enabled: ""
    labels: {}
