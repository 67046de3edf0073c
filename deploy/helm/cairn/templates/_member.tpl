{{- define "cairn.placement" -}}
{{- $selector := dict "matchLabels" (include "cairn.memberLabels" . | fromYaml) }}
{{- $preset := .Values.podAntiAffinityPreset | default "" }}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- if eq $preset "hard" }}
  {{- $key := "requiredDuringSchedulingIgnoredDuringExecution" }}
  {{- $terms := append (dig "podAntiAffinity" $key list $affinity) (dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector) }}
  {{- $affinity = mergeOverwrite $affinity (dict "podAntiAffinity" (dict $key $terms)) }}
{{- end -}}
topologySpreadConstraints:
  {{- range .Values.topologySpreadConstraints }}
  - {{ toJson . }}
  {{- else }}
  # With Ignore, a drained node still counts, so its member waits instead of joining another.
  - topologyKey: kubernetes.io/hostname
    maxSkew: 1
    whenUnsatisfiable: DoNotSchedule
    nodeTaintsPolicy: {{ eq $preset "soft" | ternary "Honor" "Ignore" }}
    labelSelector: {{ toJson $selector }}
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    nodeTaintsPolicy: Honor
    labelSelector: {{ toJson $selector }}
  {{- end }}
{{- with $affinity }}
affinity: {{ toJson . }}
{{- end }}
{{- end }}

{{/* /livez needs no quorum, so the loss of other members does not restart this one. */}}
{{- define "cairn.probes" -}}
startupProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 2, failureThreshold: 300}
livenessProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 2, timeoutSeconds: 5}
{{- end }}

{{- define "cairn.self" }}{{ include "cairn.scheme" . }}://$(POD).{{ include "cairn.domain" . }}{{ end }}

{{- define "cairn.memberArgs" -}}
{{- $scheme := include "cairn.scheme" . -}}
- --self-managed
- --name=$(POD)
- --listen-client-urls={{ $scheme }}://0.0.0.0:2379
- --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
- --listen-metrics-urls=http://0.0.0.0:2381
- --advertise-client-urls={{ include "cairn.self" . }}:2379{{ range .Values.extraClientUrls }},{{ . }}{{ end }}
- --initial-advertise-peer-urls={{ include "cairn.self" . }}:2380
- --initial-cluster=$(MEMBERS)
- --log-format=json
- --data-dir=/var/lib/cairn/data
- --initial-cluster-token={{ include "cairn.domain" . }}
{{- if .Values.archive.url }}
- {{ include "cairn.literal" (print "--archive=" .Values.archive.url) }}
- --archive-retention={{ .Values.archive.retention }}
{{- if .Values.archive.keySecret }}
- --archive-key-file=/etc/cairn/archive/key
{{- end }}
{{- end }}
{{- if eq .Values.tls.mode "none" }}
- --join-secret-file=/etc/cairn/join/secret
{{- else }}
{{- range $role, $prefix := dict "server" "--" "peer" "--peer-" }}
- {{ $prefix }}cert-file=/etc/cairn/{{ $role }}/tls.crt
- {{ $prefix }}key-file=/etc/cairn/{{ $role }}/tls.key
{{- if or (eq $role "peer") (include "cairn.clientCertificates" $) }}
- {{ $prefix }}trusted-ca-file={{ include "cairn.caFile" (list $ $role) }}
- {{ $prefix }}client-cert-auth
{{- end }}
{{- end }}
- {{ include "cairn.literal" (print "--peer-cert-allowed-cn=" (include "cairn.certificates" . | fromYaml).peer.cn) }}
# Matching a wildcard needs a reverse lookup, which lags behind a pod's new address.
- --peer-skip-client-san-verification
{{- end }}
{{- range .Values.extraArgs }}
- {{ include "cairn.literal" . }}
{{- end }}
{{- end }}

{{- define "cairn.memberEnv" -}}
{{- $name := include "cairn.name" . -}}
- {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
- {name: CAIRN_NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
- {name: CAIRN_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
- {name: MEMBERS, valueFrom: {configMapKeyRef: {name: {{ $name }}-members, key: members}}}
- {name: STATE, valueFrom: {configMapKeyRef: {name: {{ $name }}-members, key: state}}}
- {name: ETCD_GROW_TO, valueFrom: {configMapKeyRef: {name: {{ $name }}-members, key: size, optional: true}}}
{{- if include "cairn.foundsOnce" . }}
- {name: ETCD_FOUND_BEFORE, valueFrom: {configMapKeyRef: {name: {{ $name }}-members, key: foundBefore, optional: true}}}
- {name: RECORDED_STATE, valueFrom: {configMapKeyRef: {name: {{ $name }}-founded, key: state, optional: true}}}
- {name: RECORDED_SYNC, valueFrom: {configMapKeyRef: {name: {{ $name }}-synced, key: name, optional: true}}}
- {name: RECORDED_APPLY, valueFrom: {configMapKeyRef: {name: {{ $name }}-applied, key: name, optional: true}}}
{{- end }}
{{- if .Values.restore.enabled }}
- {name: INSTALLED, valueFrom: {configMapKeyRef: {name: {{ $name }}-members, key: installed, optional: true}}}
{{- end }}
- {name: RECORDED_AUTH, valueFrom: {configMapKeyRef: {name: {{ $name }}-founded, key: auth, optional: true}}}
# For `kubectl exec`.
- {name: CAIRNCTL_ENDPOINTS, value: "{{ include "cairn.self" . }}:2379"}
{{- $variables := include "cairn.clientVariables" . | fromYaml | merge (dict "TLS_MODE" .Values.tls.mode) }}
{{- $volumes := include "cairn.memberVolumes" . | fromYaml }}
{{- $_ := set $variables "ETCD_ROOT_PASSWORD_FILE" (and $volumes.auth "/etc/cairn/auth/password") }}
{{- with .Values.restore }}
  {{- if .enabled }}
    {{- $_ := merge $variables (dict
      "ETCD_RESTORE_FROM" (.from | default $.Values.archive.url)
      "RESTORED" (include "cairn.restored" $)
      "ETCD_RESTORE_TO" .to
      "ETCD_RESTORE_HISTORY" .history
      "ETCD_RESTORE_KEY_FILE" (and $volumes.restore "/etc/cairn/restore/key")) }}
  {{- end }}
{{- end }}
{{- range $variable, $value := $variables }}
{{- if $value }}
- {name: {{ $variable }}, value: {{ include "cairn.literal" $value }}}
{{- end }}
{{- end }}
{{- end }}

{{/* Without persistence, the loss of all pods is ordinary, and the cluster starts empty again. */}}
{{- define "cairn.foundsOnce" }}{{ if or (include "cairn.persistent" .) .Values.restore.enabled }}true{{ end }}{{ end }}

{{/* The volumes below /etc/cairn, by name, as YAML. */}}
{{- define "cairn.memberVolumes" -}}
{{ include "cairn.clientVolumes" . }}
{{- $secrets := dict "archive" .Values.archive.keySecret }}
{{- if eq .Values.tls.mode "none" }}
  {{- $_ := set $secrets "join" (.Values.joinSecret | default (print (include "cairn.name" .) "-join")) }}
{{- else }}
  {{- range $role, $each := omit (include "cairn.certificates" . | fromYaml) "root" }}{{ $_ := set $secrets $role .secret }}{{ end }}
{{- end }}
{{- with .Values.restore }}
  {{- $_ := set $secrets "restore" (and .enabled (.keySecret | default (and (not .from) $.Values.archive.keySecret))) }}
{{- end }}
{{- range $volume, $secret := $secrets }}
{{- if $secret }}
{{ $volume }}: {secret: {secretName: {{ quote $secret }}{{ if eq $volume "restore" }}, optional: true{{ end }}}}
{{- end }}
{{- end }}
{{- end }}

{{/* The name in the pod of a volume below /etc/cairn. It must not change, since extraVolumes may use any other. */}}
{{- define "cairn.volumeName" -}}
{{ get (dict "archive" "archive-key" "auth" "cairn-auth" "bundle" "cairn-bundle" "restore" "cairn-restore-key") . | default . }}
{{- end }}

{{- define "cairn.podTemplate" -}}
{{- $volumes := include "cairn.memberVolumes" . | fromYaml }}
{{- $source := and .Values.restore.enabled .Values.restore.existingClaim }}
{{- $shared := and $source (eq (toString $source) (toString .Values.archive.existingClaim)) -}}
metadata:
  labels: {{ merge (include "cairn.memberLabels" . | fromYaml) (.Values.podLabels | default dict) (.Values.commonLabels | default dict) | toJson }}
  {{- with .Values.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- include "cairn.pod" . | nindent 2 }}
  {{- range $key, $value := pick .Values "serviceAccountName" "priorityClassName" }}
  {{- if $value }}
  {{ $key }}: {{ quote $value }}
  {{- end }}
  {{- end }}
  {{- include "cairn.placement" . | nindent 2 }}
  {{- with .Values.initContainers }}
  initContainers: {{ toJson . }}
  {{- end }}
  containers:
    - name: cairnd
      {{- include "cairn.container" . | nindent 6 }}
      {{- include "cairn.script" (list "sh" (.Files.Get "files/member.sh")) | nindent 6 }}
      args:
        {{- include "cairn.memberArgs" . | nindent 8 }}
      env:
        {{- $own := list }}
        {{- range .Values.extraEnv }}{{ $own = append $own .name }}{{ end }}
        {{- range include "cairn.memberEnv" . | fromYamlArray }}
        {{- if or (eq .name "POD") (not (has .name $own)) }}
        - {{ toJson . }}
        {{- end }}
        {{- end }}
        {{- range .Values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
      {{- with .Values.archive.envSecret }}
      envFrom:
        - secretRef: {name: {{ quote . }}}
      {{- end }}
      ports:
        - {name: client, containerPort: 2379}
        - {name: peer, containerPort: 2380}
        - {name: metrics, containerPort: 2381}
      {{- range $probe, $usual := include "cairn.probes" . | fromYaml }}
      {{- with include "cairn.ifEnabled" (mergeOverwrite $usual (get $.Values $probe | default dict)) }}
      {{ $probe }}: {{ . }}
      {{- end }}
      {{- end }}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/cairn}
        - {name: tmp, mountPath: /tmp}
        {{- range $volume, $_ := $volumes }}
        - {name: {{ include "cairn.volumeName" $volume }}, mountPath: /etc/cairn/{{ $volume }}, readOnly: true}
        {{- end }}
        {{- if .Values.archive.existingClaim }}
        - {name: archive, mountPath: {{ trimPrefix "file://" .Values.archive.url | quote }}}
        {{- end }}
        {{- if $source }}
        - {name: {{ if $shared }}archive{{ else }}cairn-restore{{ end }}, mountPath: /restore, readOnly: true}
        {{- end }}
        {{- range .Values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
    {{- range .Values.sidecars }}
    - {{ toJson . }}
    {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    {{- if not (include "cairn.persistent" .) }}
    - {name: data, emptyDir: {}}
    {{- end }}
    {{- range $volume, $spec := $volumes }}
    - {{ set $spec "name" (include "cairn.volumeName" $volume) | toJson }}
    {{- end }}
    {{- with .Values.archive.existingClaim }}
    - {name: archive, persistentVolumeClaim: {claimName: {{ quote . }}}}
    {{- end }}
    {{- if and $source (not $shared) }}
    - {name: cairn-restore, persistentVolumeClaim: {claimName: {{ quote $source }}, readOnly: true}}
    {{- end }}
    {{- range .Values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{/* Changes whenever the StatefulSet would replace its pods; empty if it never does. */}}
{{- define "cairn.templateChecksum" -}}
{{- if ne (toString (.Values.updateStrategy).type) "OnDelete" }}
  {{- include "cairn.podTemplate" . | fromYaml | toJson | sha256sum | trunc 16 }}
{{- end }}
{{- end }}
