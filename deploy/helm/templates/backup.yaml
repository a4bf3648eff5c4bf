{{- /* Backs up all shards to a volume. With a remote, kvctl is an init container, so that rclone runs only after a successful backup. */}}
{{- $backup := .Values.backup | default dict }}

{{- define "starling.backup" -}}
- name: backup
  {{- include "starling.container" . | nindent 2 }}
  command: [kvctl]
  args:
    - -n
    - {{ include "starling.addresses" (list . "s1" (list .Values) 7001) }}
    - backup
    - /var/backups/starling
    - --files
    - --keep={{ int .Values.backup.keep }}
  resources: {{ toJson .Values.backup.resources }}
  volumeMounts:
    - {name: secrets, mountPath: /etc/starling, readOnly: true}
    - {name: backups, mountPath: /var/backups}
    - {name: tmp, mountPath: /tmp}
{{- end }}

{{- if $backup.schedule }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Release.Name }}-backups
  annotations:
    helm.sh/resource-policy: keep  # backups outlive the release
spec:
  accessModes: [ReadWriteOnce]
  {{- with $backup.storage.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ $backup.storage.size }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
spec:
  schedule: {{ quote $backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 72000  # a run that hangs must not hold up the next one
      template:
        metadata:
          labels:
            app.kubernetes.io/name: starling-backup
            app.kubernetes.io/instance: {{ .Release.Name | quote }}
        spec:
          restartPolicy: OnFailure  # a failed upload is repeated without another backup
          {{- include "starling.pod" . | nindent 10 }}
            - name: backups
              persistentVolumeClaim: {claimName: {{ .Release.Name }}-backups}
          {{- if $backup.rclone.remote }}
            - name: rclone
              projected:
                defaultMode: 0440
                sources:
                  - secret: {name: {{ quote $backup.rclone.secret }}}
          initContainers:
            {{- include "starling.backup" . | nindent 12 }}
          containers:
            - name: upload
              image: {{ quote $backup.rclone.image }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              env:
                - {name: RCLONE_CONFIG, value: /etc/rclone/rclone.conf}
              command: [rclone]
              args:
                - sync
                - /var/backups/starling
                - {{ include "starling.argument" (print $backup.rclone.remote "/current") }}
                {{- /* Without it, a sync from a new, empty volume would delete all copies. */}}
                - {{ include "starling.argument" (print "--backup-dir=" $backup.rclone.remote "/deleted") }}
              resources: {{ toJson $backup.resources }}
              volumeMounts:
                - {name: rclone, mountPath: /etc/rclone, readOnly: true}
                - {name: backups, mountPath: /var/backups, readOnly: true}
          {{- else }}
          containers:
            {{- include "starling.backup" . | nindent 12 }}
          {{- end }}
{{- end }}
