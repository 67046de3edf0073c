{{- /*
Fills pod 0's claim as a cluster of one, which the others join. No member's pod can restore, so a lost volume never brings
old data back. An upgrade has these hooks only if the install failed in them.
*/}}
{{- if and .Values.restore.enabled (include "cairn.state" . | fromYaml).fresh }}
{{- $pod := print (include "cairn.name" .) "-0" }}
{{- $url := include "cairn.url" (list . 0 2380) }}
{{- /* helm would delete an existing claim to create the hook. */}}
{{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print "data-" $pod)) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $pod }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "cairn.memberLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-1"
spec:
  {{- include "cairn.claimSpec" . | nindent 2 }}
{{- end }}
---
{{ include "cairn.job" (list . "restore" "pre-install,pre-upgrade") }}
      affinity: {{ toJson .Values.affinity }}
      containers:
        - name: restore
          command: [cairnctl, snapshot, restore]
          args:
            - --name={{ $pod }}
            - --initial-cluster={{ $pod }}={{ $url }}
            - --initial-advertise-peer-urls={{ $url }}
            {{- include "cairn.dataArgs" . | nindent 12 }}
            {{- with .Values.restore.to }}
            - {{ include "cairn.literal" (print "--to=" .) }}
            {{- end }}
            {{- with .Values.restore.history }}
            - {{ include "cairn.literal" (print "--archive-history=" .) }}
            {{- end }}
          env: {{ toJson .Values.extraEnv }}
          {{- include "cairn.dataContainer" . | nindent 10 }}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $pod }}}
        {{- include "cairn.dataVolumes" . | nindent 8 }}
{{- end }}
