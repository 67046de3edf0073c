{{/*
What Kubernetes holds of this release, as YAML. Under `helm template` nothing is found, and "online" is false.
  claims     one more than the highest ordinal whose claim may hold data
  fresh      no pod of this release has been created
  leftover   the hooks' records are those of an uninstalled cluster whose data is gone
  founded    the cluster is known to have run
*/}}
{{- define "cairn.state" -}}
{{- $name := include "cairn.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $members := (lookup "v1" "ConfigMap" $namespace (print $name "-members")).data | default dict }}
{{- $recorded := (lookup "v1" "ConfigMap" $namespace (print $name "-founded")).data | default dict }}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $list := lookup "v1" "PersistentVolumeClaim" $namespace "" }}
{{- $claims := 0 }}
{{- range $list.items }}
  {{- if and (regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name) (or .spec.volumeName .spec.dataSource) }}
    {{- $claims = splitList "-" .metadata.name | last | atoi | add1 | max $claims }}
  {{- end }}
{{- end }}
{{- $leftover := and .Release.IsInstall $recorded.state (not $claims) }}
{{- $ran := or (eq (get $members "founded") "true") (dig "status" "readyReplicas" 0 $set) (and $recorded.state (not $leftover)) }}
{{- toYaml (dict
  "online" (not (empty $list))
  "members" $members
  "hasStatefulSet" (not (empty $set))
  "claims" $claims
  "fresh" (not (or $members $set (and .Release.IsUpgrade $ran)))
  "leftover" (not (empty $leftover))
  "founded" (not (empty $ran))) }}
{{- end }}
