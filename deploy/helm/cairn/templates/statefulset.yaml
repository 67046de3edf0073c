{{- $name := include "cairn.name" . }}
{{- $scheme := include "cairn.scheme" . }}
{{- $self := printf "%s://$(POD).%s" $scheme (include "cairn.domain" .) }}
{{- $labels := include "cairn.memberLabels" . | fromYaml }}
{{- $tls := ne .Values.tls.mode "none" }}
{{- $secrets := dict "join" (dict "secret" (.Values.joinSecret | default (print $name "-join"))) }}
{{- if $tls }}
  {{- $secrets = include "cairn.certificates" . | fromYaml }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
{{ include "cairn.metadata" (list . "") }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # No member is ready until a majority runs.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ merge dict $labels .Values.podLabels | toJson }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "cairn.pod" . | nindent 6 }}
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      topologySpreadConstraints:
        {{- range .Values.topologySpreadConstraints }}
        - {{ toJson . }}
        {{- else }}
        {{- range $key, $action := dict "kubernetes.io/hostname" "DoNotSchedule" "topology.kubernetes.io/zone" "ScheduleAnyway" }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $action }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{ toJson $labels }}
        {{- end }}
        {{- end }}
      containers:
        - name: cairnd
          {{- include "cairn.script" (.Files.Get "files/member.sh") | nindent 10 }}
          args:
            - --self-managed
            - --name=$(POD)
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            - --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls={{ $self }}:2379
            - --initial-advertise-peer-urls={{ $self }}:2380
            - --initial-cluster=$(MEMBERS)
            - --log-format=json
            {{- include "cairn.dataArgs" . | nindent 12 }}
            {{- if .Values.archive.url }}
            - --archive-retention={{ .Values.archive.retention }}
            {{- end }}
            {{- if $tls }}
            {{- range $role, $prefix := dict "server" "--" "peer" "--peer-" }}
            - {{ $prefix }}cert-file=/etc/cairn/{{ $role }}/tls.crt
            - {{ $prefix }}key-file=/etc/cairn/{{ $role }}/tls.key
            - {{ $prefix }}trusted-ca-file=/etc/cairn/{{ $role }}/ca.crt
            - {{ $prefix }}client-cert-auth
            {{- end }}
            - {{ include "cairn.literal" (print "--peer-cert-allowed-cn=" $secrets.peer.cn) }}
            # Matching a wildcard needs a reverse lookup, which lags behind a pod's new address.
            - --peer-skip-client-san-verification
            {{- else }}
            - --join-secret-file=/etc/cairn/join/secret
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ include "cairn.literal" . }}
            {{- end }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: MEMBERS
              valueFrom: {configMapKeyRef: {name: {{ $name }}-members, key: members}}
            - name: STATE
              valueFrom: {configMapKeyRef: {name: {{ $name }}-members, key: state}}
            - name: RECORDED_STATE
              valueFrom: {configMapKeyRef: {name: {{ $name }}-founded, key: state, optional: true}}
            # For `kubectl exec`.
            - name: CAIRNCTL_ENDPOINTS
              value: {{ $self }}:2379
            {{- if $tls }}
            {{- include "cairn.rootCertificateEnv" . | nindent 12 }}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # /livez needs no quorum, so the loss of other members does not restart this one.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          {{- include "cairn.dataContainer" . | nindent 10 }}
            {{- range $role, $_ := $secrets }}
            - {name: {{ $role }}, mountPath: /etc/cairn/{{ $role }}, readOnly: true}
            {{- end }}
      volumes:
        {{- include "cairn.dataVolumes" . | nindent 8 }}
        {{- range $role, $each := $secrets }}
        - name: {{ $role }}
          secret: {secretName: {{ quote $each.secret }}}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "cairn.claimSpec" . | nindent 8 }}
