# For clients: each connection goes to any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: starling
spec:
  selector:
    app.kubernetes.io/name: starling
  ports:
    - {name: resp, port: 6380, targetPort: resp}
    - {name: client, port: 7001, targetPort: client}
---
# For job queues and other programs that need all their connections at one node.
apiVersion: v1
kind: Service
metadata:
  name: starling-single
spec:
  selector:
    app.kubernetes.io/name: starling
    statefulset.kubernetes.io/pod-name: starling-0
  ports:
    - {name: resp, port: 6380, targetPort: resp}
    - {name: client, port: 7001, targetPort: client}
---
# Names for the single nodes. New nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: starling-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: starling
  ports:
    - {name: peer, port: 7002, targetPort: peer}
    - {name: client, port: 7001, targetPort: client}
    - {name: http, port: 7080, targetPort: http}
