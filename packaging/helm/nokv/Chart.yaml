apiVersion: v2
name: nokv
description: A durable, highly available Redis-compatible store behind one Service (preview)
type: application
version: &version 0.6.0
appVersion: *version
# For the sleep action of preStop, the start ordinal and the pod index label.
kubeVersion: ">=1.30.0-0"
