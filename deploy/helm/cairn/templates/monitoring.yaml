{{- if .Values.monitoring.enabled }}
{{- /* Each release has its own job and rules, so that two releases do not raise each other's alerts. */}}
{{- $job := printf "cairn/%s/%s" .Release.Namespace (or .Values.nameOverride .Values.fullnameOverride | empty | ternary .Release.Name (include "cairn.name" .)) }}
{{- $rules := .Files.Get "files/prometheus-alerts.yml" | replace `job=~"cairn.*"` (printf "job=%q" $job) | fromYaml }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "cairn.metadata" (list . "" dict .Values.monitoring.labels) }}
spec:
  selector:
    matchLabels:
      {{- include "cairn.labels" . | nindent 6 }}
  endpoints:
    - port: metrics
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "cairn.metadata" (list . "" dict .Values.monitoring.labels) }}
spec:
  groups:
    {{- toYaml $rules.groups | nindent 4 }}
{{- end }}
