{{- /* Like the volumes, both Secrets outlast the release. */}}
{{- if not .Values.auth.existingSecret }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "nokv.authSecret" . }}
  {{- include "nokv.metadata" . | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data: {{- include "nokv.passwords" . | nindent 2 }}
{{- end }}
{{- if not .Values.tls.existingSecret }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ include "nokv.tlsSecret" . }}
  {{- include "nokv.metadata" . | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- with lookup "v1" "Secret" .Release.Namespace (include "nokv.tlsSecret" .) }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- $name := include "nokv.name" . }}
  {{- $hosts := list (print "*." (include "nokv.podDomain" .)) $name }}
  {{- range list .Release.Namespace "svc" .Values.clusterDomain }}
    {{- $hosts = append $hosts (print (last $hosts) "." .) }}
  {{- end }}
  {{- /* The key of the CA is discarded: every certificate of that CA can read all data. */}}
  {{- $ca := genCAWithKey (print $name "-ca") 3650 (genPrivateKey "ecdsa") }}
  {{- $certificate := genSignedCertWithKey $name nil $hosts 3650 $ca (genPrivateKey "ecdsa") }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
  {{- end }}
{{- end }}
