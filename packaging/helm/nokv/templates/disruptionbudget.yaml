{{- /* A budget for a single pod would block every drain of its node. */}}
{{- if gt (int .Values.replicas) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "nokv.name" . }}
  {{- include "nokv.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "nokv.selector" . | nindent 6 }}
{{- end }}
