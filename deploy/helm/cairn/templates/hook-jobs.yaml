{{- if .Values.replicas }}
{{- $name := include "cairn.name" . }}
{{- $tls := ne .Values.tls.mode "none" }}
{{- /* The pods that stay, and the Service in case none of them is a member. */}}
{{- $endpoints := list }}
{{- range until (int .Values.replicas) }}
  {{- $endpoints = append $endpoints (include "cairn.url" (list $ . 2379)) }}
{{- end }}
{{- $endpoints = append $endpoints (printf "%s://%s:2379" (include "cairn.scheme" .) (include "cairn.service" .)) }}
{{- range $job, $events := dict "resize" "pre-upgrade,pre-rollback" "setup" "post-install,post-upgrade,post-rollback" }}
---
{{ include "cairn.job" (list $ $job $events) }}
      containers:
        - name: {{ $job }}
          {{- include "cairn.container" $ | nindent 10 }}
          {{- include "cairn.script" ($.Files.Get "files/hook.sh") | nindent 10 }}
          args: [{{ $job }}]
          resources: {{ toJson $.Values.hooks.resources }}
          env:
            - {name: NAME, value: {{ $name }}}
            - {name: REPLICAS, value: {{ quote $.Values.replicas }}}
            - {name: TIMEOUT, value: {{ quote $.Values.hooks.timeoutSeconds }}}
            - {name: AUTH, value: {{ values $.Values.auth | compact | empty | not | quote }}}
            - name: RECORDED_SIZE
              valueFrom: {configMapKeyRef: {name: {{ $name }}-size, key: size, optional: true}}
            - name: RECORDED_STATE
              valueFrom: {configMapKeyRef: {name: {{ $name }}-founded, key: state, optional: true}}
            - name: RECORDED_AUTH
              valueFrom: {configMapKeyRef: {name: {{ $name }}-founded, key: auth, optional: true}}
            - {name: CAIRNCTL_ENDPOINTS, value: {{ join "," $endpoints | quote }}}
            {{- if $tls }}
            {{- include "cairn.rootCertificateEnv" $ | nindent 12 }}
            {{- end }}
          volumeMounts:
            - {name: auth, mountPath: /etc/cairn/auth, readOnly: true}
            {{- if $tls }}
            - {name: root, mountPath: /etc/cairn/root, readOnly: true}
            {{- end }}
      # The resize runs before the upgrade that may create these Secrets.
      volumes:
        - name: auth
          secret:
            secretName: {{ $.Values.auth.existingSecret | default (print $name "-root-password") | quote }}
            optional: {{ or (eq $job "resize") (empty $.Values.auth.existingSecret) }}
        {{- if $tls }}
        - name: root
          secret:
            secretName: {{ (include "cairn.certificates" $ | fromYaml).root.secret | quote }}
            optional: {{ eq $job "resize" }}
        {{- end }}
{{- end }}
{{- end }}
