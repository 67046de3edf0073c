{{/* For a switch that is on by default. Any value may be missing: `null` removes it, and --reuse-values adds no defaults. */}}
{{- define "cairn.unlessFalse" }}{{ if ne (toString .) "false" }}true{{ end }}{{ end }}

{{- define "cairn.name" -}}
{{- $base := .Values.nameOverride | default "cairn" }}
{{- .Values.fullnameOverride | default (contains $base .Release.Name | ternary .Release.Name (print .Release.Name "-" $base)) }}
{{- end }}

{{- define "cairn.domain" -}}
{{ include "cairn.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "cairn.service" -}}
{{ include "cairn.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "cairn.scheme" -}}
{{ eq .Values.tls.mode "none" | ternary "http" "https" }}
{{- end }}

{{- define "cairn.servicePort" }}{{ ((.Values.service).ports).client | default 2379 }}{{ end }}

{{- define "cairn.endpoint" -}}
{{ include "cairn.scheme" . }}://{{ include "cairn.service" . }}:{{ include "cairn.servicePort" . }}
{{- end }}

{{/* Arguments: the root context, an ordinal and a port. */}}
{{- define "cairn.url" -}}
{{- $ := first . -}}
{{ include "cairn.scheme" $ }}://{{ include "cairn.name" $ }}-{{ index . 1 }}.{{ include "cairn.domain" $ }}:{{ last . }}
{{- end }}

{{/* Either override changes them, so that two clusters in one release do not select each other's pods. */}}
{{- define "cairn.labels" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default .Values.fullnameOverride | default "cairn" | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "cairn.memberLabels" -}}
{{ include "cairn.labels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* An anti-affinity among the members must not select the Job's pod. */}}
{{- define "cairn.jobLabels" -}}
app.kubernetes.io/name: {{ include "cairn.name" . }}-resize
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/component: resize
{{- end }}

{{/* Arguments: the root context and the name's suffix; optionally annotations, and then labels. */}}
{{- define "cairn.metadata" -}}
{{- $ := first . }}
{{- $more := concat (slice . 2) (list dict dict) -}}
metadata:
  name: {{ include "cairn.name" $ }}{{ index . 1 }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ merge (include "cairn.labels" $ | fromYaml) (index $more 1 | default dict) ($.Values.commonLabels | default dict) | toJson }}
  {{- with merge dict (first $more | default dict) ($.Values.commonAnnotations | default dict) }}
  annotations: {{ toJson . }}
  {{- end }}
{{- end }}
