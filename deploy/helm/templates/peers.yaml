# Names for the single pods of all shards. New pods must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: starling
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
  ports:
    - {name: peer, port: 7002, targetPort: peer}
    - {name: client, port: 7001, targetPort: client}
    - {name: http, port: 7080, targetPort: http}
