apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "cairn.metadata" (list . "") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "cairn.memberLabels" . | nindent 6 }}
