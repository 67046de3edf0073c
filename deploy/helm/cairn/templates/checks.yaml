{{- /* What the schema cannot say clearly. */}}
{{- $name := include "cairn.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) }}
  {{- fail (printf "the name %s must start with a letter, have no dot, and have at most 52 characters" $name) }}
{{- end }}
{{- /* Each use of this chart in a release registers its names in .Release, the one map that all subcharts share. */}}
{{- $chart := dir .Template.BasePath }}
{{- $owners := get .Release "cairnOwners" | default dict }}
{{- $_ := set .Release "cairnOwners" $owners }}
{{- $label := get (include "cairn.labels" . | fromYaml) "app.kubernetes.io/name" }}
{{- range list (print "name " $name) (print "name " $name "-peers") (print "label app.kubernetes.io/name=" $label) }}
  {{- if ne (get $owners . | default $chart) $chart }}
    {{- fail (printf "%s and %s both use the %s, so their clients would share data: give one of them its own nameOverride and fullnameOverride" $chart (get $owners .) .) }}
  {{- end }}
  {{- $_ := set $owners . $chart }}
{{- end }}
{{- if and .Values.auth.rootPassword .Values.auth.existingSecret }}
  {{- fail "set auth.rootPassword or auth.existingSecret, not both" }}
{{- end }}
{{- /* The schema's error would print the password. */}}
{{- if regexMatch "[\r\n]" (.Values.auth.rootPassword | default "") }}
  {{- fail "auth.rootPassword must be one line" }}
{{- end }}
{{- if ne (eq .Values.tls.mode "cert-manager") (not (empty (.Values.tls.issuerRef).name)) }}
  {{- fail "tls.mode=cert-manager and tls.issuerRef.name need each other" }}
{{- end }}
{{- if and (values .Values.tls.secrets | compact) (ne .Values.tls.mode "secrets") }}
  {{- fail "tls.secrets needs tls.mode=secrets" }}
{{- end }}
{{- if eq (toString .Values.tls.peerCommonName) "root" }}
  {{- fail "tls.peerCommonName must not be the name of a user" }}
{{- end }}
{{- if and .Values.joinSecret (ne .Values.tls.mode "none") }}
  {{- fail "joinSecret needs tls.mode=none" }}
{{- end }}
{{- if ne (hasPrefix "file:" .Values.archive.url) (not (empty .Values.archive.existingClaim)) }}
  {{- fail "archive.url=file:///PATH and archive.existingClaim need each other" }}
{{- end }}
{{- range $label, $_ := include "cairn.memberLabels" . | fromYaml }}
  {{- range $value, $labels := dict "podLabels" $.Values.podLabels "commonLabels" $.Values.commonLabels "hooks.podLabels" $.Values.hooks.podLabels }}
    {{- if hasKey (default dict $labels) $label }}{{ fail (print $value " must not set " $label) }}{{ end }}
  {{- end }}
{{- end }}

{{- $flags := .Values.extraArgs | default list }}
{{- range .Values.extraEnv }}
  {{- $flags = append $flags (.name | replace "ETCD_" "--" | replace "_" "-" | lower) }}
{{- end }}
{{- range $flags }}
  {{- $flag := splitList "=" . | first }}
  {{- if eq $flag "--force-new-cluster" }}
    {{- fail "--force-new-cluster on every member would split the cluster: see docs/getting-started/kubernetes.md#lost-quorum" }}
  {{- else if regexMatch "^--(name|data-dir|wal-dir|config-file|self-managed|grow-to|found-before|restore-from|initial-(cluster|advertise).*|listen-(client|peer|metrics)-urls)$" $flag }}
    {{- fail (print "extraArgs and extraEnv must not set " $flag) }}
  {{- end }}
{{- end }}

{{- with .Values.restore }}
  {{- if and .enabled (not (or .from $.Values.archive.url)) }}
    {{- fail "restore.enabled needs archive.url or restore.from" }}
  {{- else if and .existingClaim (not (regexMatch "^(file://)?/restore(/|$)" (toString .from))) }}
    {{- fail "restore.existingClaim is mounted at /restore, so restore.from must begin with /restore or file:///restore" }}
  {{- else if and (hasPrefix "/" (toString .from)) (or .to .history) }}
    {{- fail "restore.to and restore.history need an archive's URL in restore.from" }}
  {{- end }}
{{- end }}
{{- $bundles := list (.Values.tls.caBundle).configMap (.Values.tls.caBundle).secret | compact }}
{{- if or (gt (len $bundles) 1) (and $bundles (has .Values.tls.mode (list "generated" "none"))) }}
  {{- fail "tls.caBundle takes one ConfigMap or one Secret, and needs tls.mode=secrets or cert-manager" }}
{{- end }}
{{- range .Values.extraClientUrls }}
  {{- if not (hasPrefix (print (include "cairn.scheme" $) ":") .) }}
    {{- fail (printf "extraClientUrls must begin with %s://" (include "cairn.scheme" $)) }}
  {{- end }}
{{- end }}
{{- if not (include "cairn.unlessFalse" (.Values.readinessProbe).enabled) }}
  {{- fail "readinessProbe cannot be turned off: a rolling upgrade would not wait for each member" }}
{{- end }}
{{- if and (eq (int .Values.replicas) 2) (not (include "cairn.persistent" .)) }}
  {{- fail "without persistence, two members lose their quorum for good at a restart: choose 1 or 3 replicas" }}
{{- end }}

{{- $policy := .Values.networkPolicy | default dict }}
{{- range list "allowExternal" "allowExternalEgress" }}
  {{- if not (or $policy.enabled (include "cairn.unlessFalse" (get $policy .))) }}
    {{- fail (printf "networkPolicy.%s=false needs networkPolicy.enabled=true" .) }}
  {{- end }}
{{- end }}
{{- /* The chart adds no policy by itself: policies add up, so it could open a port that the namespace keeps closed. */}}
{{- if not .Values.allowOpenPorts }}
  {{- $password := or .Values.auth.rootPassword .Values.auth.existingSecret }}
  {{- range .Values.extraEnv }}
    {{- if eq .name "ETCD_ROOT_PASSWORD_FILE" }}{{ $password = or .value .valueFrom }}{{ end }}
  {{- end }}
  {{- range .Values.extraEnv }}
    {{- if eq .name "ETCD_ROOT_PASSWORD" }}{{ $password = or $password .value .valueFrom }}{{ end }}
  {{- end }}
  {{- range .Values.extraArgs }}
    {{- $password = or $password (regexMatch "^--root-password-file=." .) }}
  {{- end }}
  {{- $unless := "If something else guards the port, or nothing needs to, set allowOpenPorts=true" }}
  {{- if and (include "cairn.unlessFalse" $policy.allowExternal) (not (or $password (include "cairn.clientCertificates" .))) }}
    {{- fail (print "without client certificates or a password, any pod has full access: set auth.rootPassword or auth.existingSecret. " $unless) }}
  {{- else if and (eq .Values.tls.mode "none") (not $policy.enabled) }}
    {{- fail (print "with tls.mode=none, any pod can bypass authentication at the peer port: set networkPolicy.enabled=true. " $unless) }}
  {{- end }}
{{- end }}
