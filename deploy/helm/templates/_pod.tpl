{{/* The parts that the pods of the shards share with that of the Job. */}}

{{/* Quotes an argument of a container. Kubernetes would expand $(NAME) in it. */}}
{{- define "starling.argument" -}}
  {{- replace "$" "$$" . | toJson }}
{{- end }}

{{- define "starling.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
volumes:
  - {name: tmp, emptyDir: {}}  # imports and backups of kvctl spool there
  - name: secrets  # kvd notices new certificates by itself
    projected:
      defaultMode: 0440
      sources:
        {{- range compact (list (ternary .Values.tls.secret "" .Values.tls.enabled) .Values.auth.passwordSecret .Values.auth.usersSecret) | uniq }}
        - secret: {name: {{ quote . }}}
        {{- else }} []
        {{- end }}
{{- end }}

{{- define "starling.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
env:
  - name: POD_NAME
    valueFrom:
      fieldRef:
        fieldPath: metadata.name
  {{- if .Values.tls.enabled }}
  - {name: KVCTL_TLS_CA, value: /etc/starling/ca.crt}
  - {name: KVCTL_TLS_CERT, value: /etc/starling/tls.crt}
  - {name: KVCTL_TLS_KEY, value: /etc/starling/tls.key}
  {{- end }}
  {{- if .Values.auth.passwordSecret }}
  - {name: KVCTL_USER, value: default}
  - {name: KVCTL_PASSWORD_FILE, value: /etc/starling/password}
  {{- end }}
{{- end }}
