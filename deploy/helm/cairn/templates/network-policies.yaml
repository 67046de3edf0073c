{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- $members := dict "matchLabels" (include "cairn.memberLabels" . | fromYaml) | toJson }}
{{- $job := dict "matchLabels" (include "cairn.jobLabels" . | fromYaml) | toJson }}
{{- /* OpenShift's name servers listen on 5353. */}}
{{- $dns := "{ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}, {port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}]}" }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "cairn.metadata" (list . "") }}
spec:
  podSelector: {{ $members }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 2380}]
      from: [{podSelector: {{ $members }}}]
    - ports: [{port: 2381}]
    - ports: [{port: 2379}]
      {{- if not (include "cairn.unlessFalse" $policy.allowExternal) }}
      from:
        - podSelector: {{ $members }}
        - podSelector: {{ $job }}
        - podSelector: {matchLabels: { {{- include "cairn.name" . }}-client: "true"}}
      {{- end }}
    {{- range $policy.extraIngress }}
    - {{ toJson . }}
    {{- end }}
  egress:
    {{- if include "cairn.unlessFalse" $policy.allowExternalEgress }}
    - {}
    {{- end }}
    - {{ $dns }}
    - to: [{podSelector: {{ $members }}}]
    {{- range $policy.extraEgress }}
    - {{ toJson . }}
    {{- end }}
---
# For a namespace that denies egress by default.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "cairn.metadata" (list . "-resize") }}
spec:
  podSelector: {{ $job }}
  policyTypes: [Egress]
  egress:
    {{- if include "cairn.unlessFalse" $policy.allowExternalEgress }}
    - {}
    {{- end }}
    - {{ $dns }}
    - to: [{podSelector: {{ $members }}}]
    {{- range $policy.extraEgress }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
