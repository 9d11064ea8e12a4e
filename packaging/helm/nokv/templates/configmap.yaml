apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "nokv.name" . }}
  {{- include "nokv.metadata" . | nindent 2 }}
data:
  nokv.conf: | {{- include "nokv.config" . | nindent 4 }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
