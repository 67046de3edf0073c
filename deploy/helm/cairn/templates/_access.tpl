{{/* Not empty if clients need certificates. */}}
{{- define "cairn.clientCertificates" -}}
{{ if ne .Values.tls.mode "none" }}{{ include "cairn.unlessFalse" .Values.tls.clientCertAuth }}{{ end }}
{{- end }}

{{/* The certificates by role, as YAML. The wildcard covers every ordinal. */}}
{{- define "cairn.certificates" -}}
{{- $name := include "cairn.name" . }}
{{- $pods := print "*." (include "cairn.domain" .) }}
{{- $short := print $name "." .Release.Namespace }}
{{- $usual := dict
  "server" (dict "ca" "client" "cn" (print $name "-server") "hosts" (list $pods $name $short (print $short ".svc") (include "cairn.service" .) "localhost"))
  "peer" (dict "ca" "peer" "cn" (print $name "-peer." .Release.Namespace | trunc 64) "hosts" (list $pods)) }}
{{- if or (include "cairn.clientCertificates" .) (eq .Values.tls.mode "generated") }}
  {{- $_ := set $usual "root" (dict "ca" "client" "cn" "root" "hosts" list) }}
{{- end }}
{{- $all := deepCopy $usual }}
{{- $_ := set $all.peer "cn" (.Values.tls.peerCommonName | default $all.peer.cn) }}
{{- $extra := append .Values.tls.extraNames (.Values.service).loadBalancerIP }}
{{- range .Values.extraClientUrls }}
  {{- $extra = append $extra (replace "$(POD)" "*" . | urlParse).hostname }}
{{- end }}
{{- range compact $extra }}
  {{- $key := regexMatch "^[0-9.]+$|:" . | ternary "addresses" "hosts" }}
  {{- $_ := set $all.server $key (append (get $all.server $key | default list) .) }}
{{- end }}
{{- range $role, $each := $all }}
  {{- $secret := print $name "-" $role "-tls" }}
  {{- if eq $.Values.tls.mode "secrets" }}
    {{- $secret = get $.Values.tls.secrets $role | required (print "tls.mode=secrets needs tls.secrets." $role) }}
  {{- else if and (eq $.Values.tls.mode "generated") (ne $role "root") }}
    {{- /* Generated Secrets are immutable, so other names need another Secret. A rendered chart would sign it with another CA. */}}
    {{- $named := (include "cairn.state" $ | fromYaml).online | ternary $each (get $usual $role) }}
    {{- $secret = print $secret "-" (toJson $named | sha256sum | trunc 8) }}
  {{- end }}
  {{- $_ := set $each "secret" $secret }}
{{- end }}
{{- toYaml $all }}
{{- end }}

{{/* Arguments: the root context and a certificate's role. */}}
{{- define "cairn.caFile" -}}
{{- $bundle := (first .).Values.tls.caBundle | default dict }}
{{- if or $bundle.configMap $bundle.secret -}}
/etc/cairn/bundle/{{ and (eq (last .) "peer") $bundle.peerKey | default $bundle.key | default "ca.crt" }}
{{- else -}}
/etc/cairn/{{ last . }}/ca.crt
{{- end }}
{{- end }}

{{/* The volumes below /etc/cairn that cairnctl needs, by name, as YAML. */}}
{{- define "cairn.clientVolumes" -}}
{{- $bundle := .Values.tls.caBundle | default dict }}
{{- $certificates := include "cairn.certificates" . | fromYaml }}
{{- if $bundle.configMap }}
bundle: {configMap: {name: {{ quote $bundle.configMap }}}}
{{- else if $bundle.secret }}
bundle: {secret: {secretName: {{ quote $bundle.secret }}}}
{{- end }}
{{- if $certificates.root }}
root: {secret: {secretName: {{ quote $certificates.root.secret }}}}
{{- else if not (or (eq .Values.tls.mode "none") $bundle.configMap $bundle.secret) }}
root: {secret: {secretName: {{ quote $certificates.server.secret }}, items: [{key: ca.crt, path: ca.crt}]}}
{{- end }}
{{- if or .Values.auth.rootPassword .Values.auth.existingSecret }}
auth:
  secret:
    secretName: {{ .Values.auth.existingSecret | default (print (include "cairn.name" .) "-root-password") | quote }}
    items: [{key: {{ and .Values.auth.existingSecret .Values.auth.existingSecretPasswordKey | default "password" | quote }}, path: password}]
{{- end }}
{{- end }}

{{/* cairnctl's TLS variables, by name, as YAML. */}}
{{- define "cairn.clientVariables" -}}
{{- if ne .Values.tls.mode "none" }}
CAIRNCTL_CACERT: {{ include "cairn.caFile" (list . "root") }}
{{- end }}
{{- if include "cairn.clientCertificates" . }}
CAIRNCTL_CERT: /etc/cairn/root/tls.crt
CAIRNCTL_KEY: /etc/cairn/root/tls.key
{{- end }}
{{- end }}
