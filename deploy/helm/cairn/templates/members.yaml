{{- $state := include "cairn.state" . | fromYaml }}
{{- $restored := .Values.restore.enabled | default false | ternary (toJson .Values.restore) (get $state.members "restored") }}
{{- /* A founding needs every listed member to be empty, so the list covers every claim that may hold data. */}}
{{- $members := list }}
{{- range max 1 .Values.replicas $state.claims | min 15 | int | until }}
  {{- $members = append $members (printf "%s-%d=%s" (include "cairn.name" $) . (include "cairn.url" (list $ . 2380))) }}
{{- end }}
# Apart from the pod template, so that a resize restarts no pod.
apiVersion: v1
kind: ConfigMap
{{ include "cairn.metadata" (list . "-members") }}
data:
  members: {{ join "," $members | quote }}
  state: {{ if or .Values.founded $state.founded $restored (not .Values.replicas) }}existing{{ else }}new{{ end }}
  # For the next upgrade's checks.
  founded: {{ quote $state.founded }}
  restored: {{ quote $restored }}
  firstPeer: {{ include "cairn.url" (list . 0 2380) }}
  storage: {{ toJson .Values.storage | quote }}
