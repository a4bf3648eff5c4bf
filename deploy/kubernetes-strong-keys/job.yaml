# Adds a rule for strong keys, unless the cluster has it. Copy the container for each further rule.
apiVersion: batch/v1
kind: Job
metadata:
  name: starling-strong-keys
spec:
  ttlSecondsAfterFinished: 600  # a Job cannot be changed, so it makes room for the next one
  template:
    metadata:
      labels:
        app.kubernetes.io/name: starling-strong-keys
        app.kubernetes.io/part-of: starling
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: rule
          image: starling
          command:
            - kvctl
            - -n
            - starling-0.starling-peers:7001,starling-1.starling-peers:7001,starling-2.starling-peers:7001
            - strong
            - add
            - --voters
            - starling-0,starling-1,starling-2
            - --wait
          args: [--prefix, "bull:"]
          env:
            - {name: KVCTL_TLS_CA, value: /etc/starling/ca.crt}
            - {name: KVCTL_TLS_CERT, value: /etc/starling/tls.crt}
            - {name: KVCTL_TLS_KEY, value: /etc/starling/tls.key}
            - {name: KVCTL_USER, value: default}
            - {name: KVCTL_PASSWORD_FILE, value: /etc/starling/password}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: secrets, mountPath: /etc/starling, readOnly: true}
      volumes:
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: starling-tls}
              - secret: {name: starling-password}
