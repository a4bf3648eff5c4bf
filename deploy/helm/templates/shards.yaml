{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled }}
{{- range $shard := include "starling.shards" . | splitList "," }}
{{- $name := printf "%s-%s" $.Release.Name $shard }}
{{- $selector := include "starling.selector" (list $ $shard) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
spec:
  sessionAffinity: ClientIP  # the connections of one client go to one member, and see each other's writes
  selector: {{- $selector | nindent 4 }}
  ports:
    - {name: resp, port: 6380, targetPort: resp}
    - {name: client, port: 7001, targetPort: client}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $selector | nindent 6 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- $selector | nindent 4 }}
spec:
  replicas: {{ $.Values.members }}
  serviceName: {{ $.Release.Name }}-peers
  # All pods start at once, because new ones wait for each other. An update still restarts one after the other.
  podManagementPolicy: Parallel
  # A restarted pod is ready before it has the writes that it missed. The next one waits so long.
  minReadySeconds: 30
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
      {{- with $.Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "starling.pod" $ | nindent 6 }}
      terminationGracePeriodSeconds: 100
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- $selector | nindent 14 }}
        {{- end }}
      containers:
        - name: kvd
          {{- include "starling.container" $ | nindent 10 }}
          command: [kvd]
          args: {{- include "starling.flags" (list $ $shard) | nindent 12 }}
          ports:
            - {name: client, containerPort: 7001}
            - {name: peer, containerPort: 7002}
            - {name: resp, containerPort: 6380}
            - {name: http, containerPort: 7080}
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:  # all disks of a shard fill together, and reads and deletes must still reach a pod
            httpGet: {path: "/readyz?for=reads", port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            preStop:  # the pod serves until the Service has dropped it
              sleep: {seconds: 10}
          resources: {{ toJson $.Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/starling}
            - {name: secrets, mountPath: /etc/starling, readOnly: true}
            - {name: tmp, mountPath: /tmp}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $.Values.storage.size }}
{{- end }}
