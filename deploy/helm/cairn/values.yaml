# The manual is docs/getting-started/kubernetes.md.

# The number of members, 15 at most. 0 stops the cluster and keeps its data.
replicas: 3
# Forbids empty members to found a cluster. helm sees that by itself at an upgrade, and Argo CD after a sync; `kubectl apply` does not.
founded: false
# Forbids it after a time in UTC, such as "2026-03-01T18:00:00Z". Under helm, the default is an hour after the install.
foundBefore: ""

# They cannot change after the install.
nameOverride: ""
fullnameOverride: ""
# For all objects but the claims. Pods get the labels too.
commonLabels: {}
commonAnnotations: {}

# These keys of a parent chart apply: imageRegistry, imagePullSecrets, storageClass or defaultStorageClass, and
# compatibility.openshift.adaptSecurityContext, which is auto, force or disabled.
global: {}

image:
  # This, or global.imageRegistry, is for the default repository and for one that names no registry.
  registry: ""
  repository: localhost/cairn
  # The default is the chart's appVersion.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

persistence:
  # If false, each member's data ends with its pod.
  enabled: true
storage:
  size: 10Gi
  # The default is the cluster's default class; "-" is no class.
  className: ""

# cairnd sizes its caches by the memory limit. CPU throttling would delay heartbeats.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

service:
  type: ClusterIP
  ports: {client: 2379}
  nodePorts: {client: ""}
  annotations: {}
  labels: {}
  headless: {annotations: {}}
  # Also clusterIP, externalIPs, externalTrafficPolicy, loadBalancerClass, loadBalancerIP and loadBalancerSourceRanges.
# More URLs in the member list, for clients outside Kubernetes, such as https://$(POD).store.example:2379.
extraClientUrls: []

networkPolicy:
  enabled: false
  # If false, only pods with the label NAME-client=true reach the client port.
  allowExternal: true
  # If false, members reach only each other and DNS.
  allowExternalEgress: true
  extraIngress: []
  extraEgress: []
# Allows a client or peer port that gives full access to every pod, as when a service mesh or your own policy guards it.
allowOpenPorts: false

tls:
  # generated, secrets, cert-manager, or none, which needs networkPolicy.enabled.
  mode: generated
  # If false, clients need no certificate, and auth must have a password.
  clientCertAuth: true
  # More DNS names and IP addresses for the server certificate.
  extraNames: []
  # Only a certificate with this CN opens the peer port. The default is NAME-peer.NAMESPACE, cut to 64 characters.
  peerCommonName: ""
  # For the mode "secrets". Each has tls.crt, tls.key and ca.crt.
  secrets: {server: "", peer: "", root: ""}
  # For the mode "cert-manager", such as {name: my-ca, kind: ClusterIssuer}. Without caBundle, the issuer must fill in ca.crt.
  issuerRef: {}
  # The default is issuerRef.
  peerIssuerRef: {}
  # The CAs to trust in place of each ca.crt, from a ConfigMap or a Secret. The default of peerKey is key.
  caBundle: {configMap: "", secret: "", key: ca.crt, peerKey: ""}

# For tls.mode "none": a Secret with the key "secret". The default is a generated one.
joinSecret: ""

# rootPassword or existingSecret enables authentication.
auth:
  rootPassword: ""
  existingSecret: ""
  existingSecretPasswordKey: password

archive:
  # s3://BUCKET/PREFIX, or file:///PATH with existingClaim.
  url: ""
  retention: 168h
  # A Secret whose keys become variables, such as AWS_ACCESS_KEY_ID. A restore uses them too.
  envSecret: ""
  # A Secret with the key "key", to encrypt the archive.
  keySecret: ""
  # A ReadWriteMany claim, which is mounted at PATH.
  existingClaim: ""

# Starts a new release from a snapshot or an archive.
restore:
  enabled: false
  # The path of a snapshot of cairn or etcd, or an archive's URL. It is only read. The default is archive.url, with its key.
  from: ""
  # A claim that all pods can mount, at /restore.
  existingClaim: ""
  # A Secret with the key "key", for an encrypted archive or backup.
  keySecret: ""
  # A revision in quotes, an RFC 3339 time or a duration. The default is the newest state.
  to: ""
  # Needed if the archive has several histories.
  history: ""

# A ServiceMonitor and a PrometheusRule, for the Prometheus Operator.
monitoring:
  enabled: false
  labels: {}

# The Job that checks an upgrade or a rollback, and removes the members of a shrink.
hooks:
  enabled: true
  # Keep it a minute below helm's --timeout.
  timeoutSeconds: 240
  # The default is the members' account if that is known to exist, and otherwise the namespace's default one.
  serviceAccountName: ""
  podLabels: {}
  podAnnotations: {}
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 256Mi}

# RollingUpdate, or OnDelete to replace the pods yourself.
updateStrategy: {type: RollingUpdate}
# minAvailable, if set, applies instead of maxUnavailable. unhealthyPodEvictionPolicy may be set too.
pdb: {create: true, maxUnavailable: 1, minAvailable: ""}
# Each takes a probe's times and thresholds. The first two also take enabled.
startupProbe: {}
livenessProbe: {}
readinessProbe: {}

clusterDomain: cluster.local
# The members' account, such as one that may write to the archive's bucket. This chart does not create it.
serviceAccountName: ""
priorityClassName: ""
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# "hard": never two members on a node. "soft": they share one when the others are drained or tainted.
# The default shares a node only if there are fewer nodes than members.
podAntiAffinityPreset: ""
affinity: {}
# The default spreads members evenly over nodes, and over zones where possible.
topologySpreadConstraints: []
# On OpenShift the three IDs are left out.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
# Merged into a context without privileges and with a read-only root.
containerSecurityContext: {}

# More flags of cairnd, each as --name or --name=value.
extraArgs: []
# For the members, as in a pod's spec.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []
sidecars: []
