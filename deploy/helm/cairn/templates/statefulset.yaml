apiVersion: apps/v1
kind: StatefulSet
{{ include "cairn.metadata" (list . "") }}
spec:
  serviceName: {{ include "cairn.name" . }}-peers
  replicas: {{ .Values.replicas }}
  # No member is ready until a majority runs.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  updateStrategy:
    {{- if include "cairn.templateChecksum" . }}
    type: RollingUpdate
    {{- else }}
    type: OnDelete
    rollingUpdate: null
    {{- end }}
  selector:
    matchLabels:
      {{- include "cairn.memberLabels" . | nindent 6 }}
  template:
    {{- include "cairn.podTemplate" . | nindent 4 }}
  {{- if include "cairn.persistent" . }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "cairn.claimSpec" . | nindent 8 }}
  {{- end }}
