# What templates/_check.tpl accepts, by the path of each value.

# The templates use these, with everything below them.
used:
  - allowIgnoredValues
  # A parent chart shares `global` among all its dependencies, and uses `enabled` as a condition.
  - global
  - enabled
  - image.(registry|repository|tag|digest|pullPolicy|pullSecrets)
  - (nameOverride|fullnameOverride|clusterDomain|commonLabels|replicaCount)
  - hooks.(resources|podLabels|podAnnotations)
  - backup.(url|keep|s3Endpoint|s3Region|existingSecret|credentialsFilename|caFilename|keyFilename)
  - backup.(s3Encryption|verifyEvery)
  - restore.(from|to|archiveId)
  - auth.rbac.(rootPassword|existingSecret|existingSecretPasswordKey)
  - auth.(client|peer).(existingSecret|certFilename|certKeyFilename|caFilename)
  - (autoCompactionMode|autoCompactionRetention|logLevel)
  - (extraEnvVars|extraEnvVarsCM|extraEnvVarsSecret|extraVolumes|extraVolumeMounts)
  - persistence.(storageClass|accessModes|size|annotations|labels|selector)
  - service.(type|port|ports.client|nodePorts.client|loadBalancerSourceRanges|annotations)
  - networkPolicy.(ingressNSMatchLabels|ingressNSPodMatchLabels|ingressPodMatchLabels)
  - networkPolicy.(extraIngress|extraEgress)
  - pdb.(minAvailable|maxUnavailable)
  - (resources|podLabels|podAnnotations|priorityClassName|nodeSelector|tolerations)
  - (topologySpreadConstraints|affinity|nodeAffinityPreset.(key|values))
  - (schedulerName|runtimeClassName|terminationGracePeriodSeconds|updateStrategy|serviceAccount.name)
  - (startup|liveness|readiness)Probe.((initialDelay|period|timeout)Seconds|(success|failure)Threshold)
  - (podSecurityContext|containerSecurityContext)
  - metrics.(serviceMonitor|podMonitor).(interval|scrapeTimeout|labels|additionalLabels)
  - metrics.prometheusRule.(labels|additionalLabels)

# These must be booleans, because a template takes the string "false" for true.
switches:
  - (resizeJob|persistence|metrics|(startup|liveness|readiness)Probe).enabled
  - auth.rbac.(create|enabled|allowNoneAuthentication)
  - auth.(client|peer).(secureTransport|useAutoTLS|enableAuthentication)
  - networkPolicy.(enabled|allowExternal|allowExternalEgress|addExternalClientAccess)
  - backup.(s3VirtualHosted|s3InstanceRole|unencrypted|sameDisk)
  - pdb.create
  - restore.oldUsers
  - metrics.(serviceMonitor|podMonitor|prometheusRule).enabled

# These must be one of the choices. A single choice is what the chart always does.
choices:
  forceNewClusterOnPod: ["0", "1", "2", "3", "4", "5", "6", "7", "8"]
  podAntiAffinityPreset: [soft, hard]
  nodeAffinityPreset.type: [soft, hard]
  podManagementPolicy: [Parallel]
  containerPorts.client: ["2379"]
  containerPorts.peer: ["2380"]
  containerPorts.metrics: ["2381"]
  service.enabled: ["true"]
  service.peerPort: ["2380"]
  service.ports.peer: ["2380"]

# In these sections, `enabled: false` or `create: false` does not turn the other values off.
alwaysChecked: [auth, auth.rbac, auth.client, auth.peer, backup, restore, metrics, service, serviceAccount]

# What to do instead of a value of Bitnami's chart, by its first key.
advice:
  args: set flags as ETCD_* variables in extraEnvVars
  command: set flags as ETCD_* variables in extraEnvVars
  configuration: set flags as ETCD_* variables in extraEnvVars
  existingConfigmap: set flags as ETCD_* variables in extraEnvVarsCM
  defrag: Stele reclaims disk space by itself
  initialClusterState: a pod finds out by itself whether the cluster exists
  removeMemberOnContainerTermination: a hook removes members when replicaCount shrinks
  resourcesPreset: set resources
  serviceAccount: create the account yourself, and set serviceAccount.name
  volumePermissions: podSecurityContext.fsGroup makes the volume writable
