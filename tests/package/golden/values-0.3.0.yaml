# The names and defaults are those of Bitnami's etcd chart, where it has the value. See docs/helm.md.

global:
  imageRegistry: ""
  imagePullSecrets: []
  defaultStorageClass: ""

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

# After a majority has lost its data: the ordinal of the pod whose data is to be kept.
forceNewClusterOnPod: ""

backup:
  # s3://BUCKET/FOLDER, or file:///PATH on one of extraVolumes that all pods share.
  url: ""
  keep: 7d
  s3Endpoint: ""
  s3Region: ""
  # A Secret, and the names of its files: one like ~/.aws/credentials, the CA of the S3 server, and
  # the key that encrypts the archive.
  existingSecret: ""
  credentialsFilename: ""
  caFilename: ""
  keyFilename: ""

# For a new release with replicaCount 1. It reaches an archive with the values under `backup`.
restore:
  # The URL of an archive, or the path of a snapshot on one of extraVolumes.
  from: ""
  to: latest
  archiveId: ""

auth:
  rbac:
    # Add the user root and enable authentication before the first client is served.
    create: true
    # Empty: generated once, and kept in the Secret.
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

pdb:
  create: true

podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
# Empty: prefer different nodes.
affinity: {}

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

# Both need the Prometheus Operator.
metrics:
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
