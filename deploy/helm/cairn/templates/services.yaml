apiVersion: v1
kind: Service
{{ include "cairn.metadata" (list . "-peers") }}
spec:
  clusterIP: None
  # Members must resolve each other to become ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "cairn.memberLabels" . | nindent 4 }}
  ports:
    - {name: peer, port: 2380}
    - {name: metrics, port: 2381}
---
apiVersion: v1
kind: Service
{{ include "cairn.metadata" (list . "") }}
spec:
  selector:
    {{- include "cairn.memberLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 2379}
