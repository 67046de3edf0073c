{{- define "cairn.persistent" }}{{ include "cairn.unlessFalse" (.Values.persistence).enabled }}{{ end }}

{{/* The spec of the running StatefulSet's claims, as YAML. */}}
{{- define "cairn.currentClaim" -}}
{{- range (include "cairn.state" . | fromYaml).set.volumeClaimTemplates }}{{ toYaml .spec }}{{ end }}
{{- end }}

{{/* A global class does not apply to a cluster that has run with the default one, since a StatefulSet cannot change it. */}}
{{- define "cairn.storageClass" -}}
{{- $current := include "cairn.currentClaim" . | fromYaml }}
{{- $global := (.Values.global).storageClass | default (.Values.global).defaultStorageClass }}
{{- if and $current (not $current.storageClassName) (not (include "cairn.state" . | fromYaml).founding) }}{{ $global = "" }}{{ end }}
{{- .Values.storage.className | default $global | default "" }}
{{- end }}

{{- define "cairn.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with include "cairn.storageClass" . }}
storageClassName: {{ trimPrefix "-" . | quote }}
{{- end }}
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- end }}

{{/* Kubernetes rewrites a quantity such as 1.5Gi as 1536Mi. */}}
{{- define "cairn.megabytes" -}}
{{- $units := dict "m" 1e-9 "" 1e-6 "k" 1e-3 "M" 1 "G" 1e3 "T" 1e6 "Ki" 0.001024 "Mi" 1.048576 "Gi" 1073.741824 "Ti" 1099511.627776 }}
{{- round (mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[a-zA-Z]*$" .))) 0 }}
{{- end }}

{{/* Not empty if the values differ from the running StatefulSet. The last revision's may not, after a failed rollback. */}}
{{- define "cairn.storageChanges" -}}
{{- $current := include "cairn.currentClaim" . | fromYaml }}
{{- if not (include "cairn.state" . | fromYaml).set }}
{{- else if ne (empty $current) (empty (include "cairn.persistent" .)) }}true
{{- else if not $current }}
{{- else if ne (get $current "storageClassName") (include "cairn.storageClass" . | trimPrefix "-") }}true
{{- else if ne (include "cairn.megabytes" $current.resources.requests.storage) (include "cairn.megabytes" .Values.storage.size) }}true
{{- end }}
{{- end }}

{{/* Identifies the restore that the values ask for; empty without one. */}}
{{- define "cairn.restored" -}}
{{- with .Values.restore }}
  {{- if .enabled }}{{ pick . "enabled" "to" "history" (empty .from | ternary "" "from") | toJson }}{{ end }}
{{- end }}
{{- end }}
