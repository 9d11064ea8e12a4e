{{- /* Refuses what the schema cannot express. Renders nothing. */}}
{{- $name := include "nokv.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}

{{- if not .Values.image.repository }}
  {{- fail "image.repository is missing; build NoKV's Dockerfile, push the image, and name it here" }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) }}
  {{- fail (print $name " must begin with a letter, and have no dot and at most 52 characters; rename the release") }}
{{- end }}
{{- if and .Values.auth.existingSecret (or .Values.auth.password .Values.auth.secondPassword) }}
  {{- fail "auth.existingSecret excludes auth.password and auth.secondPassword; put the passwords into that Secret" }}
{{- end }}

{{- /* The API server would refuse this only after Helm has changed the other objects. */}}
{{- with dig "metadata" "annotations" "nokv/persistence" "" $installed }}
  {{- if ne . (toJson $.Values.persistence) }}
    {{- fail (printf "persistence is fixed at %s; to enlarge the volumes, edit their claims" .) }}
  {{- end }}
{{- end }}

{{- /* Old pods that wait for the quorum keep a new StatefulSet from creating the pod that they wait for. */}}
{{- range $index := list "1" "2" "3" "4" "5" }}
  {{- if and (not $installed) (dig "metadata" "deletionTimestamp" ""
      (lookup "v1" "Pod" $.Release.Namespace (printf "%s-%s" $name $index))) }}
    {{- fail (printf "pods of the former release are still terminating; first run: %s=%s --grace-period=1"
        "kubectl delete pod -l app.kubernetes.io/instance" $.Release.Name) }}
  {{- end }}
{{- end }}

{{- /* Volumes outlast their release. */}}
{{- $claims := dict }}
{{- range $index := list "1" "2" "3" "4" "5" }}
  {{- with lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%s" $name $index) }}
    {{- $_ := set $claims $index . }}
    {{- $size := dig "metadata" "labels" "nokv/replicas" $replicas . | int }}
    {{- if ne $size $replicas }}
      {{- fail (printf "replicas is %d, but the volume %s was installed with %d; %s" $replicas .metadata.name $size
          "to change the size, restore a backup into a release with another name") }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if .Values.restore.from }}
  {{- if .Values.backup.to }}
    {{- fail "restore.from excludes backup.to; enable backups when you clear restore.from" }}
  {{- end }}
  {{- if or .Release.IsUpgrade $claims }}
    {{- fail "restore.from applies only to a new release without volumes; clear it, or install under another name" }}
  {{- end }}
{{- else if .Values.restore.at }}
  {{- fail "restore.at applies only with restore.from; clear it" }}
{{- end }}

{{- /* The upgrade after a restore adds the Service. */}}
{{- if and $installed (not (lookup "v1" "Service" .Release.Namespace $name)) }}
  {{- $job := lookup "batch/v1" "Job" .Release.Namespace (print $name "-restore") }}
  {{- if or (and $job (not (dig "status" "succeeded" 0 $job)))
      (and $installed.spec.template.spec.initContainers (not $installed.status.readyReplicas)) }}
    {{- fail "the restore has not succeeded; wait for it, or uninstall, delete the volumes and restore again" }}
  {{- end }}
{{- end }}

{{- with int .Values.recover.store }}
  {{- if or (eq $replicas 1) (gt . $replicas) }}
    {{- fail (printf "recover.store is %d with %d replicas; expected the number of a pod of a cluster" . $replicas) }}
  {{- end }}
  {{- if not (and $installed (hasKey $claims (toString .))) }}
    {{- fail (printf "recover.store needs helm upgrade of an installed release with the volume data-%s-%d" $name .) }}
  {{- end }}
  {{- if gt (mul 2 (dig "status" "readyReplicas" 0 $installed)) $replicas }}
    {{- fail "recover.store is set, but a majority of the pods is ready; clear it, the other pods will catch up" }}
  {{- end }}
{{- end }}
