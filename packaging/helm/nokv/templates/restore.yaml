{{- /* A single server restores in an init container instead. */}}
{{- if and .Values.restore.from (gt (int .Values.replicas) 1) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "nokv.name" . }}-restore
  {{- include "nokv.metadata" . | nindent 2 }}
  annotations: {helm.sh/hook: post-install}
spec:
  # A cluster with a part of a backup accepts no second attempt.
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata: {{- include "nokv.jobPodMetadata" . | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- include "nokv.pod" . | nindent 6 }}
        - name: data
          emptyDir: {}
      containers:
        - name: restore
          command: [/etc/nokv/restore-cluster]
          args: {{ include "nokv.restoreArguments" . }}
          {{- include "nokv.container" . | nindent 10 }}
{{- end }}
