{{- /*
What the Jobs have established. As hooks, these ConfigMaps are written only after their Job has succeeded, and they outlive
a rollback, replicas=0 and an uninstall. The Jobs therefore need no access to the Kubernetes API.
*/}}
{{- $state := include "cairn.state" . | fromYaml }}
{{- if .Values.replicas }}
---
apiVersion: v1
kind: ConfigMap
{{ include "cairn.metadata" (list . "-size") }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "1"
data:
  size: {{ quote .Values.replicas }}
  firstPeer: {{ include "cairn.url" (list . 0 2380) }}
---
apiVersion: v1
kind: ConfigMap
{{ include "cairn.metadata" (list . "-founded") }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "1"
data:
  state: existing
  auth: {{ values .Values.auth | compact | empty | not | quote }}
{{- end }}
{{- if $state.leftover }}
---
# Clears the record of an uninstalled cluster whose claims were deleted.
apiVersion: v1
kind: ConfigMap
{{ include "cairn.metadata" (list . "-founded") }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-1"
{{- else if and $state.founded (not (lookup "v1" "ConfigMap" .Release.Namespace (print (include "cairn.name" .) "-founded")).data) }}
---
# The cluster started after its install had failed.
apiVersion: v1
kind: ConfigMap
{{ include "cairn.metadata" (list . "-founded") }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
data:
  state: existing
{{- end }}
