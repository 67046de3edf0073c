{{- if eq .Values.tls.mode "cert-manager" }}
{{- range $role, $each := include "cairn.certificates" . | fromYaml }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "cairn.metadata" (list $ (print "-" $role)) }}
spec:
  secretName: {{ .secret }}
  commonName: {{ quote .cn }}
  {{- with .hosts }}
  dnsNames: {{ toJson . }}
  {{- end }}
  {{- with .addresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  privateKey: {algorithm: ECDSA, size: 256}
  usages:
    - digital signature
    {{- if ne $role "root" }}
    - server auth
    {{- end }}
    {{- if ne $role "server" }}
    - client auth
    {{- end }}
  issuerRef: {{ and (eq $role "peer") $.Values.tls.peerIssuerRef | default $.Values.tls.issuerRef | toJson }}
{{- end }}
{{- end }}
