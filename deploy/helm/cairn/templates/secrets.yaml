{{- /* Generated Secrets are immutable: `helm template` makes new ones each time, and applying those must fail. */}}
{{- $name := include "cairn.name" . }}
{{- if eq .Values.tls.mode "generated" }}
{{- $authorities := dict }}
{{- range list "client" "peer" }}
  {{- $secret := print $name "-" . "-ca" }}
  {{- $ca := "" }}
  {{- with (lookup "v1" "Secret" $.Release.Namespace $secret).data }}
    {{- $ca = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
  {{- else }}
    {{- $ca = genCA $secret 3650 }}
  {{- end }}
  {{- $_ := set $authorities . $ca }}
---
apiVersion: v1
kind: Secret
{{ include "cairn.metadata" (list $ (trimPrefix $name $secret) (dict "helm.sh/resource-policy" "keep")) }}
type: kubernetes.io/tls
immutable: true
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- end }}
{{- range include "cairn.certificates" . | fromYaml }}
  {{- $ca := get $authorities .ca }}
  {{- $data := (lookup "v1" "Secret" $.Release.Namespace .secret).data }}
  {{- if not $data }}
    {{- $pair := genSignedCert .cn (has "localhost" .hosts | ternary (list "127.0.0.1") list | concat (.addresses | default list)) .hosts 3650 $ca }}
    {{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) }}
  {{- else if ne (get $data "ca.crt") (b64enc $ca.Cert) }}
    {{- fail (printf "the Secret %s-%s-ca is missing or did not sign %s: put it back from `helm get manifest`" $name .ca .secret) }}
  {{- end }}
---
apiVersion: v1
kind: Secret
{{ include "cairn.metadata" (list $ (trimPrefix $name .secret)) }}
type: kubernetes.io/tls
immutable: true
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
{{- if and (eq .Values.tls.mode "none") (not .Values.joinSecret) }}
---
apiVersion: v1
kind: Secret
{{ include "cairn.metadata" (list . "-join") }}
immutable: true
data:
  secret: {{ lookup "v1" "Secret" .Release.Namespace (print $name "-join") | dig "data" "secret" (randAlphaNum 48 | b64enc) }}
{{- end }}
{{- with .Values.auth.rootPassword }}
---
apiVersion: v1
kind: Secret
{{ include "cairn.metadata" (list $ "-root-password") }}
data:
  password: {{ b64enc . | quote }}
{{- end }}
