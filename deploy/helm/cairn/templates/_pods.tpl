{{/* A string for a container's command, in which the kubelet expands no $(VARIABLE). */}}
{{- define "cairn.literal" -}}
{{ replace "$" "$$" . | quote }}
{{- end }}

{{- define "cairn.script" -}}
command:
  - sh
  - -c
  - |
    {{- replace "$" "$$" . | trim | nindent 4 }}
  - sh
{{- end }}

{{- define "cairn.pod" -}}
automountServiceAccountToken: false
# A Service named etcd would add ETCD_* variables, which cairnd reads.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $key, $value := pick .Values "imagePullSecrets" "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "cairn.container" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "cairn.rootCertificateEnv" -}}
- {name: CAIRNCTL_CACERT, value: /etc/cairn/root/ca.crt}
- {name: CAIRNCTL_CERT, value: /etc/cairn/root/tls.crt}
- {name: CAIRNCTL_KEY, value: /etc/cairn/root/tls.key}
{{- end }}

{{/* A hook Job up to its pod's spec. Arguments: the root context, the Job's name and the events. */}}
{{- define "cairn.job" -}}
{{- $ := first . -}}
apiVersion: batch/v1
kind: Job
{{ include "cairn.metadata" (list $ (print "-" (index . 1))) }}
  annotations:
    helm.sh/hook: {{ last . }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  {{- if eq (index . 1) "resize" }}
  # A pod that was pending must not resize the cluster long after helm gave up.
  activeDeadlineSeconds: {{ add $.Values.hooks.timeoutSeconds 50 }}
  {{- end }}
  template:
    metadata:
      labels: {{ merge (dict "app.kubernetes.io/component" (index . 1)) (include "cairn.labels" $ | fromYaml) $.Values.podLabels | toJson }}
      annotations: {{ toJson $.Values.hooks.podAnnotations }}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      {{- include "cairn.pod" $ | nindent 6 }}
{{- end }}

{{/* The rest is shared by the members and the restore. */}}
{{- define "cairn.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .Values.storage.size }}}
{{- end }}

{{- define "cairn.dataArgs" -}}
- --data-dir=/var/lib/cairn/data
- --initial-cluster-token={{ include "cairn.domain" . }}
{{- if .Values.archive.url }}
- {{ include "cairn.literal" (print "--archive=" .Values.archive.url) }}
{{- if .Values.archive.keySecret }}
- --archive-key-file=/etc/cairn/archive/key
{{- end }}
{{- end }}
{{- end }}

{{/* It ends with the mounts, so that more can follow. */}}
{{- define "cairn.dataContainer" -}}
{{ include "cairn.container" . }}
resources: {{ toJson .Values.resources }}
{{- with .Values.archive.envSecret }}
envFrom:
  - secretRef: {name: {{ quote . }}}
{{- end }}
volumeMounts:
  - {name: data, mountPath: /var/lib/cairn}
  - {name: tmp, mountPath: /tmp}
  {{- if .Values.archive.keySecret }}
  - {name: archive-key, mountPath: /etc/cairn/archive, readOnly: true}
  {{- end }}
  {{- if .Values.archive.existingClaim }}
  - {name: archive, mountPath: {{ trimPrefix "file://" .Values.archive.url | quote }}}
  {{- end }}
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- define "cairn.dataVolumes" -}}
- {name: tmp, emptyDir: {}}
{{- with .Values.archive.keySecret }}
- name: archive-key
  secret: {secretName: {{ quote . }}}
{{- end }}
{{- with .Values.archive.existingClaim }}
- name: archive
  persistentVolumeClaim: {claimName: {{ quote . }}}
{{- end }}
{{- range .Values.extraVolumes }}
- {{ toJson . }}
{{- end }}
{{- end }}
