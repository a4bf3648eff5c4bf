apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: starling
  labels:
    app.kubernetes.io/name: starling
spec:
  replicas: 3
  serviceName: starling-peers
  # All nodes start at once, because new nodes wait for each other. An update still restarts one node after the other.
  podManagementPolicy: Parallel
  # A restarted node is ready before it has the writes that it missed. The next one waits so long.
  minReadySeconds: 30
  selector:
    matchLabels:
      app.kubernetes.io/name: starling
  template:
    metadata:
      labels:
        app.kubernetes.io/name: starling
    spec:
      terminationGracePeriodSeconds: 100
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: starling
      containers:
        - name: kvd
          image: starling
          command: [kvd]
          args:
            - --data=/var/lib/starling/data
            - --name=$(POD_NAME)
            - --client=0.0.0.0:7001
            - --peer=0.0.0.0:7002
            - --resp=0.0.0.0:6380
            - --http=0.0.0.0:7080
            - --advertise=$(POD_NAME).starling-peers:7002
            # The same list for all nodes. A node leaves itself out.
            - --join=starling-0.starling-peers:7002,starling-1.starling-peers:7002,starling-2.starling-peers:7002
            - --tls-cert=/etc/starling/tls.crt
            - --tls-key=/etc/starling/tls.key
            - --tls-ca=/etc/starling/ca.crt
            - --default-password-file=/etc/starling/password
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # For kvctl in the container.
            - {name: KVCTL_TLS_CA, value: /etc/starling/ca.crt}
            - {name: KVCTL_TLS_CERT, value: /etc/starling/tls.crt}
            - {name: KVCTL_TLS_KEY, value: /etc/starling/tls.key}
            - {name: KVCTL_USER, value: default}
            - {name: KVCTL_PASSWORD_FILE, value: /etc/starling/password}
          ports:
            - {name: client, containerPort: 7001}
            - {name: peer, containerPort: 7002}
            - {name: resp, containerPort: 6380}
            - {name: http, containerPort: 7080}
          # A node is ready once it has the data of the others. It may start for as long as it needs.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:  # all disks fill together, and reads and deletes must still reach a node
            httpGet: {path: "/readyz?for=reads", port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            preStop:  # the node serves until the services have dropped it
              sleep: {seconds: 10}
          resources:  # kvd uses half of the memory limit for its tables and caches
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/starling}
            - {name: secrets, mountPath: /etc/starling, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}  # imports and backups of kvctl spool there
        # README.md says how to make both. kvd notices new certificates by itself.
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: starling-tls}
              - secret: {name: starling-password}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
