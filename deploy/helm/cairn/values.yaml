# The manual is docs/getting-started/kubernetes.md.

# The number of members, 15 at most. 0 stops the cluster and keeps its data.
replicas: 3
# Forbids empty members to found a cluster. The hooks do that after the first start; set it if you run none.
founded: false

image:
  repository: localhost/cairn
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

storage:
  size: 10Gi
  # The default is the cluster's default class.
  className: ""

# cairnd sizes its caches by the memory limit. CPU throttling would delay heartbeats.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

tls:
  # generated, secrets, cert-manager or none.
  mode: generated
  # More DNS names for the server certificate.
  extraNames: []
  # Only a certificate with this CN opens the peer port. The default is NAME-peer.NAMESPACE, cut to 64 characters.
  peerCommonName: ""
  # For the mode "secrets". Each has tls.crt, tls.key and ca.crt.
  secrets: {server: "", peer: "", root: ""}
  # For the mode "cert-manager", such as {name: my-ca, kind: ClusterIssuer}. The issuer must fill in ca.crt.
  issuerRef: {}
  # The default is issuerRef.
  peerIssuerRef: {}

# For tls.mode "none": a Secret with the key "secret". The default is a generated one.
joinSecret: ""

# Either value enables authentication.
auth:
  rootPassword: ""
  # A Secret with the key "password".
  existingSecret: ""

archive:
  # s3://BUCKET/PREFIX, or file:///PATH with existingClaim.
  url: ""
  retention: 168h
  # A Secret whose keys become variables, such as AWS_ACCESS_KEY_ID.
  envSecret: ""
  # A Secret with the key "key", to encrypt the archive.
  keySecret: ""
  # A ReadWriteMany claim, which is mounted at PATH.
  existingClaim: ""

# Starts a new release from the archive.
restore:
  enabled: false
  # A revision in quotes, an RFC 3339 time or a duration. The default is the newest state.
  to: ""
  # Needed if the archive has several histories.
  history: ""

# A ServiceMonitor and a PrometheusRule, for the Prometheus Operator.
monitoring:
  enabled: false
  labels: {}

hooks:
  # For a resize, and for the first start. Keep it a minute below helm's --timeout.
  timeoutSeconds: 240
  podAnnotations: {}
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 256Mi}

clusterDomain: cluster.local
# An existing account, such as one that may write to the archive's bucket.
serviceAccountName: ""
priorityClassName: ""
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# For the members and the restore.
affinity: {}
# The default spreads members evenly over nodes, and over zones where possible.
topologySpreadConstraints: []
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# More flags of cairnd, each as --name or --name=value.
extraArgs: []
# For the members and the restore, as in a pod's spec.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
