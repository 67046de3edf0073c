{{- define "cairn.name" -}}
{{ .Release.Name }}{{ if not (contains "cairn" .Release.Name) }}-cairn{{ end }}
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

{{/* Arguments: the root context, an ordinal and a port. */}}
{{- define "cairn.url" -}}
{{- $ := first . -}}
{{ include "cairn.scheme" $ }}://{{ include "cairn.name" $ }}-{{ index . 1 }}.{{ include "cairn.domain" $ }}:{{ last . }}
{{- end }}

{{- define "cairn.labels" -}}
app.kubernetes.io/name: cairn
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "cairn.memberLabels" -}}
{{ include "cairn.labels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* Arguments: the root context and the name's suffix. It ends with the labels, so that more can follow. */}}
{{- define "cairn.metadata" -}}
{{- $ := first . -}}
metadata:
  name: {{ include "cairn.name" $ }}{{ last . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "cairn.labels" $ | nindent 4 }}
{{- end }}

{{/* The three certificates, as YAML. The wildcard covers every ordinal. */}}
{{- define "cairn.certificates" -}}
{{- $name := include "cairn.name" . }}
{{- $pods := print "*." (include "cairn.domain" .) }}
{{- $short := print $name "." .Release.Namespace }}
{{- $hosts := concat (list $pods $name $short (print $short ".svc") (include "cairn.service" .) "localhost") .Values.tls.extraNames }}
{{- $all := dict
  "server" (dict "ca" "client" "cn" (print $name "-server") "hosts" $hosts)
  "peer" (dict "ca" "peer" "cn" (.Values.tls.peerCommonName | default (print $name "-peer." .Release.Namespace | trunc 64)) "hosts" (list $pods))
  "root" (dict "ca" "client" "cn" "root" "hosts" list) }}
{{- range $role, $each := $all }}
  {{- $secret := print $name "-" $role "-tls" }}
  {{- if eq $.Values.tls.mode "secrets" }}
    {{- $secret = get $.Values.tls.secrets $role | required (print "tls.mode=secrets needs tls.secrets." $role) }}
  {{- else if and (eq $.Values.tls.mode "generated") (ne $role "root") }}
    {{- /* Generated Secrets are immutable, so other names need another Secret. */}}
    {{- $secret = print $secret "-" (toJson $each | sha256sum | trunc 8) }}
  {{- end }}
  {{- $_ := set $each "secret" $secret }}
{{- end }}
{{- toYaml $all }}
{{- end }}
