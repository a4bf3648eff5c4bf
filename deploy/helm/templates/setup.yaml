{{- /* A Job that claims the slots of a new cluster, and adds the rules for strong keys. The image has no shell, so each command of kvctl is a
container. The Job is no hook: `helm --wait` runs hooks when the pods are ready, and a pod is ready only when it has slots. */}}
{{- $shards := include "starling.shards" . | splitList "," }}
{{- $steps := list }}

{{- if and .Values.newCluster .Release.IsInstall }}
  {{- range $index, $shard := $shards }}
    {{- $slots := printf "%d-%d" (div (mul 16384 $index) (len $shards)) (sub (div (mul 16384 (add1 $index)) (len $shards)) 1) }}
    {{- /* Only one pod is asked, because two that have not met yet would found two shards. */}}
    {{- $node := include "starling.addresses" (list $ $shard (list $.Values) 7001) | splitList "," | first }}
    {{- $steps = append $steps (dict "name" (print "init-" $shard) "args" (list "-n" $node "shard" "init" $shard "--slots" $slots "--wait")) }}
  {{- end }}
{{- end }}

{{- range $shard := $shards }}
  {{- /* A new shard inherits the rules of its parent. */}}
  {{- if not (get $.Values.splits $shard) }}
    {{- $nodes := include "starling.addresses" (list $ $shard (list $.Values) 7001) }}
    {{- range $index, $prefix := $.Values.strong.prefixes }}
      {{- $voters := include "starling.members" (list $ $shard) | splitList "," | chunk (int $.Values.strong.voters) | first | join "," }}
      {{- $args := list "-n" $nodes "strong" "add" (print "--prefix=" $prefix) "--voters" $voters "--wait" }}
      {{- $steps = append $steps (dict "name" (printf "rule-%s-%d" $shard $index) "args" $args) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "starling.step" -}}
- name: {{ (last .).name }}
  {{- include "starling.container" (first .) | nindent 2 }}
  command: [kvctl]
  args:
    {{- range (last .).args }}
    - {{ include "starling.argument" . }}
    {{- end }}
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 64Mi}
  volumeMounts:
    - {name: secrets, mountPath: /etc/starling, readOnly: true}
{{- end }}

{{- if $steps }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-setup-{{ .Release.Revision }}  # a Job cannot be changed
spec:
  backoffLimit: 1000  # a rule waits for the members in other regions
  template:
    metadata:
      labels:
        app.kubernetes.io/name: starling-setup
        app.kubernetes.io/instance: {{ .Release.Name | quote }}
    spec:
      {{- include "starling.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      {{- with initial $steps }}
      initContainers:
        {{- range . }}
        {{- include "starling.step" (list $ .) | nindent 8 }}
        {{- end }}
      {{- end }}
      containers:
        {{- include "starling.step" (list . (last $steps)) | nindent 8 }}
{{- end }}
