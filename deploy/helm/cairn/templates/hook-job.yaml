{{- /*
The Job runs before a parent chart's objects are applied, and Kubernetes rejects a pod whose account or priority class is missing.
So it takes those of the members only if they are known to exist.
*/}}
{{- define "cairn.jobAccountAndPriority" -}}
{{- $state := include "cairn.state" . | fromYaml }}
{{- $hasSynced := or .Values.founded (and .Values.foundBefore (not $state.founding)) }}
{{- /* The Job of an install runs only at a rollback to it. */}}
{{- $existing := and (or $state.online $hasSynced) (($state.set.template).spec | default .Values) | default dict }}
{{- $account := .Values.serviceAccountName }}
{{- if .Values.hooks.serviceAccountName }}
serviceAccountName: {{ quote .Values.hooks.serviceAccountName }}
{{- else if and $account (or (eq $account (get $existing "serviceAccountName")) (lookup "v1" "ServiceAccount" .Release.Namespace $account)) }}
serviceAccountName: {{ quote $account }}
{{- end }}
{{- if and .Values.priorityClassName (eq .Values.priorityClassName (get $existing "priorityClassName")) }}
priorityClassName: {{ quote .Values.priorityClassName }}
{{- end }}
{{- end }}

{{- define "cairn.jobSpec" -}}
{{- $name := include "cairn.name" . }}
{{- /* The pods that stay, and the Service in case none of them is a member. */}}
{{- $endpoints := list }}
{{- range until (int .Values.replicas) }}
  {{- $endpoints = append $endpoints (include "cairn.url" (list $ . 2379)) }}
{{- end }}
{{- $volumes := include "cairn.clientVolumes" . | fromYaml }}
{{- if .Values.auth.rootPassword }}
  {{- $_ := set $volumes "next" (dict "secret" (dict "secretName" (print $name "-next-password"))) }}
{{- end }}
{{- $variables := include "cairn.clientVariables" . | fromYaml | merge (dict
  "NAME" $name
  "DOMAIN" (include "cairn.domain" .)
  "FIRST_PEER" (include "cairn.url" (list . 0 2380))
  "REPLICAS" .Values.replicas
  "TIMEOUT" .Values.hooks.timeoutSeconds
  "TEMPLATE" (include "cairn.templateChecksum" .)
  "RESTORED" (include "cairn.restored" .)
  "CAIRNCTL_ENDPOINTS" (append $endpoints (include "cairn.endpoint" .) | join ",")) -}}
backoffLimit: 0
# A pod that was pending must not resize the cluster long after helm gave up.
activeDeadlineSeconds: {{ add .Values.hooks.timeoutSeconds 50 }}
ttlSecondsAfterFinished: 86400
template:
  metadata:
    labels: {{ merge (include "cairn.jobLabels" . | fromYaml) (.Values.hooks.podLabels | default dict) (.Values.commonLabels | default dict) | toJson }}
    annotations: {{ toJson .Values.hooks.podAnnotations }}
  spec:
    restartPolicy: Never
    terminationGracePeriodSeconds: 1
    {{- include "cairn.pod" . | nindent 4 }}
    {{- include "cairn.jobAccountAndPriority" . | indent 4 }}
    containers:
      - name: resize
        {{- include "cairn.container" . | nindent 8 }}
        {{- include "cairn.script" (list "bash" (.Files.Get "files/hook.sh")) | nindent 8 }}
        resources: {{ toJson .Values.hooks.resources }}
        env:
          {{- range $variable, $value := $variables }}
          - {name: {{ $variable }}, value: {{ include "cairn.literal" (toString $value) }}}
          {{- end }}
          {{- range list "members" "size" "stopped" "template" "restored" }}
          - {name: RECORDED_{{ upper . }}, valueFrom: {configMapKeyRef: {name: {{ $name }}-members, key: {{ . }}, optional: true}}}
          {{- end }}
          {{- if not (include "cairn.state" . | fromYaml).online }}
          - {name: HOOK_SIZE, valueFrom: {configMapKeyRef: {name: {{ $name }}-size, key: size, optional: true}}}
          {{- end }}
    {{- if $volumes }}
        volumeMounts:
          {{- range $volume, $_ := $volumes }}
          - {name: {{ $volume }}, mountPath: /etc/cairn/{{ $volume }}, readOnly: true}
          {{- end }}
    # It runs before the upgrade that may create them.
    volumes:
      {{- range $volume, $spec := $volumes }}
      {{- $_ := set (values $spec | first) "optional" true }}
      - {{ set $spec "name" $volume | toJson }}
      {{- end }}
    {{- end }}
{{- end }}

{{- if and .Values.replicas (include "cairn.unlessFalse" .Values.hooks.enabled) }}
{{- $state := include "cairn.state" . | fromYaml }}
{{- $name := include "cairn.name" . }}
{{- $password := .Values.auth.rootPassword | default "" | b64enc }}
{{- $spec := include "cairn.jobSpec" . }}
{{- /* Where helm sees that there is nothing to refuse, as when a healthy cluster grows, an upgrade has no Job. */}}
{{- $needed := or (not $state.online) (and $state.ready (or
  (lt (int .Values.replicas) (int $state.size))
  (lt (int $state.ready) (int $state.size))
  (ne (get $state.members "template") (include "cairn.templateChecksum" .))
  (and $password (ne $password (lookup "v1" "Secret" .Release.Namespace (print $name "-root-password") | dig "data" "password" ""))))) }}
{{- $hook := dict
  "helm.sh/hook" (print (empty $needed | ternary "" "pre-upgrade,") "pre-rollback")
  "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- with $password }}
---
apiVersion: v1
kind: Secret
{{ include "cairn.metadata" (list $ "-next-password" $hook) }}
data:
  password: {{ quote . }}
{{- end }}
{{- /* After a parent chart's hooks, so that the StatefulSet changes at once. */}}
{{- $_ := merge $hook (dict "helm.sh/hook-weight" "1000" "helm.sh/hook-output-log-policy" "hook-failed") }}
{{- /* `kubectl apply` cannot change an existing Job. */}}
{{- $suffix := $state.online | ternary "-resize" (print "-resize-" (sha256sum $spec | trunc 8) | trunc (len $name | sub 63 | int)) }}
---
apiVersion: batch/v1
kind: Job
{{ include "cairn.metadata" (list . $suffix $hook) }}
spec:
  {{- nindent 2 $spec }}
{{- if include "cairn.changesDomain" . }}
{{- $move := fromYaml $spec }}
{{- $_ := set (first $move.template.spec.containers) "args" (list "move") }}
---
# It runs afterwards, since only the new pod has a certificate for the new name.
apiVersion: batch/v1
kind: Job
{{ include "cairn.metadata" (list . "-move" (set $hook "helm.sh/hook" "post-install,post-upgrade")) }}
spec: {{ toJson $move }}
{{- end }}
{{- end }}
