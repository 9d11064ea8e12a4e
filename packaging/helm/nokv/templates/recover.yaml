{{- if .Values.recover.store }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "nokv.name" . }}-recover
  {{- include "nokv.metadata" . | nindent 2 }}
  # A hook, so that a rollback to this revision does not run it again.
  annotations: {helm.sh/hook: post-upgrade}
spec:
  # The directory is locked until its store has stopped.
  backoffLimit: 3
  ttlSecondsAfterFinished: 86400
  template:
    metadata: {{- include "nokv.jobPodMetadata" . | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- include "nokv.pod" . | nindent 6 }}
        - name: data
          persistentVolumeClaim: {claimName: data-{{ include "nokv.name" . }}-{{ .Values.recover.store }}}
      containers:
        - name: recover
          command: [/etc/nokv/launcher]
          args: [recover, --store-id, "{{ .Values.recover.store }}"]
          {{- include "nokv.container" . | nindent 10 }}
{{- end }}
