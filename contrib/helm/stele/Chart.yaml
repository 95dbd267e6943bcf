apiVersion: v2
name: stele
description: Stele, a replicated key-value store with the etcd v3 API
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.21.0-0"
