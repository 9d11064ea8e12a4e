{{/* The name of the StatefulSet and of the clients' Service, and the prefix of all other names. */}}
{{- define "nokv.name" -}}
{{ .Release.Name }}{{ if not (contains "nokv" .Release.Name) }}-nokv{{ end }}
{{- end }}

{{/*
Each configuration has a ConfigMap of its own. A container that an upgrade has not reached yet restarts with the old
one, which fits its image.
*/}}
{{- define "nokv.configMap" -}}
{{- $contents := print (include "nokv.config" .) (.Files.Glob "scripts/*").AsConfig }}
{{- include "nokv.name" . }}-{{ sha256sum $contents | trunc 10 }}
{{- end }}

{{- define "nokv.authSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "nokv.name" .) "-auth") }}
{{- end }}

{{- define "nokv.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "nokv.name" .) "-tls") }}
{{- end }}

{{- define "nokv.podDomain" -}}
{{ include "nokv.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The value of --members. Empty for a single server. */}}
{{- define "nokv.members" -}}
{{- if gt (int .Values.replicas) 1 }}
  {{- range $i := until (int .Values.replicas) }}
    {{- if $i }},{{ end }}{{ include "nokv.name" $ }}-{{ add1 $i }}.{{ include "nokv.podDomain" $ }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "nokv.labels" -}}
app.kubernetes.io/name: nokv
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the pods that serve, and not those of Jobs. */}}
{{- define "nokv.selector" -}}
{{ include "nokv.labels" . }}
app.kubernetes.io/component: store
{{- end }}

{{/* Ends with the labels, so that a caller can add more. */}}
{{- define "nokv.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "nokv.labels" . | nindent 2 }}
  app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}
