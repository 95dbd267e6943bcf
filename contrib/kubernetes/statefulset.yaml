# Three members, which clients in the same namespace reach at http://stele:2379. There is no TLS or
# authentication: see docs/security.md before other tenants share the network.
#
# Set `image` to the name under which your nodes find the image. Changing `replicas` does not change
# the cluster's membership: see docs/membership.md.
apiVersion: v1
kind: Service
metadata:
  name: stele
spec:
  selector:
    app.kubernetes.io/name: stele
  ports:
    - {name: client, port: 2379}
---
apiVersion: v1
kind: Service
metadata:
  name: stele-peers
spec:
  clusterIP: None
  # A member becomes ready only after it has reached the others by name.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: stele
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: stele
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: stele
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: stele
spec:
  serviceName: stele-peers
  replicas: 3
  # One member alone has no quorum, so it would never become ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: stele
  template:
    metadata:
      labels:
        app.kubernetes.io/name: stele
    spec:
      automountServiceAccountToken: false
      # Services would otherwise add STELE_* and ETCD_* variables, which look like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: stele
      containers:
        - name: stele
          image: localhost/stele:0.8.0
          imagePullPolicy: IfNotPresent
          command:
            - etcd
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/etcd/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls=http://$(POD_NAME).stele-peers:2379
            - --initial-advertise-peer-urls=http://$(POD_NAME).stele-peers:2380
            - --initial-cluster=stele-0=http://stele-0.stele-peers:2380,stele-1=http://stele-1.stele-peers:2380,stele-2=http://stele-2.stele-peers:2380
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 15
            failureThreshold: 8
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 15
          resources:
            requests: {cpu: 100m, memory: 512Mi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
