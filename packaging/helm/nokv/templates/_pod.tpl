{{/* What the pods of the StatefulSet and of the Jobs share. Ends with the volumes, so that a caller can add more. */}}
{{- define "nokv.pod" -}}
automountServiceAccountToken: false
{{- /* The variables for a Service named nokv-… would be read as options. */}}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" }}
{{- with get $.Values $key }}
{{ toYaml (dict $key .) }}
{{- end }}
{{- end }}
volumes:
  - name: config
    configMap: {name: {{ include "nokv.configMap" . }}, defaultMode: 365} # r-xr-xr-x
  - name: auth
    secret: {secretName: {{ include "nokv.authSecret" . | quote }}}
  - name: tls
    secret: {secretName: {{ include "nokv.tlsSecret" . | quote }}}
  - name: tmp
    emptyDir: {}
  {{- range $name, $source := .Values.plugins }}
  - name: plugin-{{ $name }}
    {{- toYaml $source | nindent 4 }}
  {{- end }}
  {{- with .Values.extraVolumes }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{/* What all containers share. Ends with the variables, so that a caller can add more. */}}
{{- define "nokv.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources: {{- toYaml .Values.resources | nindent 2 }}
volumeMounts:
  - {name: data, mountPath: /data}
  - {name: tmp, mountPath: /tmp}
  - {name: config, mountPath: /etc/nokv, readOnly: true}
  - {name: auth, mountPath: /secrets/auth, readOnly: true}
  - {name: tls, mountPath: /secrets/tls, readOnly: true}
  {{- $folders := list }}
  {{- range $name, $_ := .Values.plugins }}
  {{- $folders = append $folders (print "/plugins/" $name) }}
  - {name: plugin-{{ $name }}, mountPath: {{ last $folders }}, readOnly: true}
  {{- end }}
  {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- with .Values.s3.existingSecret }}
envFrom:
  - secretRef: {name: {{ quote . }}}
{{- end }}
env:
  - name: NOKV_METRICS_PASSWORD
    valueFrom:
      secretKeyRef: {name: {{ include "nokv.authSecret" . | quote }}, key: admin-password}
  {{- with include "nokv.members" . }}
  - {name: MEMBERS, value: {{ quote . }}}
  {{- end }}
  {{- with $folders }}
  - {name: NOKV_PLUGINS, value: {{ join ":" . | quote }}}
  {{- end }}
  {{- with .Values.extraEnv }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- define "nokv.jobPodMetadata" -}}
labels: {{- merge (include "nokv.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 2 }}
{{- with .Values.podAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "nokv.restoreArguments" -}}
[{{ quote .Values.restore.from }}{{ with .Values.restore.at }}, --at, {{ quote . }}{{ end }}]
{{- end }}
