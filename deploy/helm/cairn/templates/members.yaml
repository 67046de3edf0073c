{{- $state := include "cairn.state" . | fromYaml }}
{{- /* A founding needs every listed member to be empty, so the list covers every claim that may hold data. */}}
{{- $members := list }}
{{- range max 1 .Values.replicas $state.claims | min 15 | int | until }}
  {{- $members = append $members (printf "%s-%d=%s" (include "cairn.name" $) . (include "cairn.url" (list $ . 2380))) }}
{{- end }}
{{- /* A restore that is turned off may have failed, and must not become an empty cluster. */}}
{{- $wasRestore := and (get $state.members "restored") (not .Values.restore.enabled) }}
# Apart from the pod template, so that a resize restarts no pod. Like the claims, it outlives an uninstall.
apiVersion: v1
kind: ConfigMap
{{ include "cairn.metadata" (list . "-members" (and $state.online (dict "helm.sh/resource-policy" "keep"))) }}
data:
  members: {{ join "," $members | quote }}
  state: {{ if or .Values.founded (and (or $state.founded $wasRestore) (include "cairn.foundsOnce" .)) (not .Values.replicas) }}existing{{ else }}new{{ end }}
  size: {{ .Values.replicas | default $state.size | quote }}
  foundBefore: {{ quote $state.foundBefore }}
  # Tells the data of this install's restore from that of an earlier one with the same values.
  installed: {{ and $state.online (not $state.set) (not $state.pods) | ternary (include "cairn.timestamp" now) (get $state.members "installed") | quote }}
  # For the next upgrade's checks.
  founded: {{ quote $state.founded }}
  stopped: {{ empty .Values.replicas | quote }}
  restored: {{ include "cairn.restored" . | default (get $state.members "restored") | quote }}
  firstPeer: {{ include "cairn.url" (list . 0 2380) }}
  template: {{ include "cairn.templateChecksum" . | quote }}
  persistent: {{ include "cairn.persistent" . | default "false" | quote }}
  fixedIds: {{ hasKey (include "cairn.podSecurityContext" . | fromJson) "runAsUser" | quote }}
{{- if and .Values.replicas (not $state.online) }}
---
# A rendered chart with replicas=0 cannot look up the size. This hook keeps it, so that the Job rejects a start with fewer pods.
apiVersion: v1
kind: ConfigMap
{{ include "cairn.metadata" (list . "-size" (dict "helm.sh/hook" "pre-upgrade,pre-rollback" "helm.sh/hook-weight" "1001")) }}
data:
  size: {{ quote .Values.replicas }}
{{- end }}
