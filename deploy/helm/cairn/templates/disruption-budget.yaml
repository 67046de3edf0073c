{{- $budget := .Values.pdb | default dict }}
{{- if include "cairn.unlessFalse" $budget.create }}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "cairn.metadata" (list . "") }}
spec:
  {{- if $budget.minAvailable }}
  minAvailable: {{ $budget.minAvailable }}
  {{- else }}
  maxUnavailable: {{ get $budget "maxUnavailable" | toString | default "1" }}
  {{- end }}
  {{- with $budget.unhealthyPodEvictionPolicy }}
  unhealthyPodEvictionPolicy: {{ . }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "cairn.memberLabels" . | nindent 6 }}
{{- end }}
