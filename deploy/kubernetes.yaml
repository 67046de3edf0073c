# Three members without TLS, for any namespace. Set the image, then: kubectl apply -f deploy/kubernetes.yaml
apiVersion: v1
kind: Service
metadata:
  name: cairn-peers
spec:
  clusterIP: None
  # Members must resolve each other to become ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: cairn}
  ports:
    # A service mesh that detected HTTP/2 would apply its request timeouts and buffers to the Raft streams.
    - {name: peer, port: 2380, appProtocol: tcp}
    - {name: metrics, port: 2381}
---
apiVersion: v1
kind: Service
metadata:
  name: cairn
spec:
  selector: {app.kubernetes.io/name: cairn}
  ports:
    - {name: client, port: 2379}
---
# Neither port asks for credentials, so only members reach the peer port, and only labelled pods the client port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: cairn
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: cairn}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2379}, {port: 2380}]
      from: [{podSelector: {matchLabels: {app.kubernetes.io/name: cairn}}}]
    - ports: [{port: 2379}]
      from: [{podSelector: {matchLabels: {cairn-client: "true"}}}]
    - ports: [{port: 2381}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cairn
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: cairn}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: cairn
spec:
  serviceName: cairn-peers
  # Changing this does not change the membership: see docs/getting-started/containers.md#kubernetes.
  replicas: 3
  # The first member is not ready until a second one runs.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: cairn}
  template:
    metadata:
      labels: {app.kubernetes.io/name: cairn}
    spec:
      automountServiceAccountToken: false
      # A Service named etcd would add ETCD_* variables, which cairnd reads.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app.kubernetes.io/name: cairn}
      containers:
        - name: cairnd
          image: localhost/cairn:0.9.0
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: DOMAIN
              value: cairn-peers.$(NAMESPACE).svc
          args:
            - --name=$(POD)
            - --data-dir=/var/lib/cairn/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls=http://$(POD).$(DOMAIN):2379
            - --initial-advertise-peer-urls=http://$(POD).$(DOMAIN):2380
            - --initial-cluster=cairn-0=http://cairn-0.$(DOMAIN):2380,cairn-1=http://cairn-1.$(DOMAIN):2380,cairn-2=http://cairn-2.$(DOMAIN):2380
            - --initial-cluster-token=$(DOMAIN)
            # Once the cluster runs, add --initial-cluster-state=existing (docs/operating/crashes.md).
            - --log-format=json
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
          # cairnd sizes its caches by the memory limit. CPU throttling would delay heartbeats.
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/cairn}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
