{{- /* Refuses values that values.schema.json cannot judge one by one. This file renders nothing. */}}
{{- $shards := include "starling.shards" . | splitList "," }}

{{- if or (gt (len .Release.Name) 36) (not (regexMatch "^[a-z][-a-z0-9]*$" .Release.Name)) }}
  {{- fail "the release name is part of DNS names: use at most 36 letters, digits and dashes, and begin with a letter" }}
{{- end }}

{{- range $new, $parent := .Values.splits }}
  {{- if not $parent }}
  {{- else if not (and (has $new $shards) (has $parent $shards)) }}
    {{- fail (printf "splits.%s=%s: the shards are s1 to %s; raise `shards` for the new one" $new $parent (last $shards)) }}
  {{- else if get $.Values.splits $parent }}
    {{- fail (printf "splits.%s=%s: %s is a new shard itself; complete its split first" $new $parent $parent) }}
  {{- else if and $.Values.newCluster $.Release.IsInstall }}
    {{- fail (printf "splits.%s: a new cluster has nothing to split; remove it" $new) }}
  {{- end }}
{{- end }}

{{- range $key := list "region" "clusterDomain" }}
  {{- $seen := list (get $.Values $key) }}
  {{- range $.Values.peers }}
    {{- if has (get . $key) $seen }}
      {{- fail (printf "peers: two regions have the %s %q; each needs its own" $key (get . $key)) }}
    {{- end }}
    {{- $seen = append $seen (get . $key) }}
  {{- end }}
{{- end }}

{{- $members := include "starling.members" (list . "s1") | splitList "," | len }}
{{- if and .Values.strong.prefixes (lt $members (int .Values.strong.voters)) }}
  {{- fail (printf "strong.voters is %v, but a shard has only %d members; raise `members`" .Values.strong.voters $members) }}
{{- end }}

{{- if not .Values.auth.passwordSecret }}
  {{- if and .Values.tls.enabled (ne .Values.tls.clients "require") }}
    {{- fail "clients would need neither a certificate nor a password; set auth.passwordSecret, or tls.clients=require" }}
  {{- else if .Values.auth.usersSecret }}
    {{- fail "auth.usersSecret needs auth.passwordSecret, with which kvctl logs in" }}
  {{- end }}
{{- end }}

{{- range $flag, $_ := .Values.flags }}
  {{- if not (regexMatch "^[a-z][-a-z]*$" $flag) }}
    {{- fail (printf "flags: %q is no name of a flag; write it without the leading dashes" $flag) }}
  {{- else if regexMatch "^(data|name|client|peer|resp|http|advertise(-resp)?|join|shard|slots|meet|config|insecure|tls-(cert|key|ca|clients)|default-password-file|acl-file)$" $flag }}
    {{- fail (printf "flags.%s: the chart decides this flag; see values.yaml" $flag) }}
  {{- end }}
{{- end }}

{{- /* Only a split moves keys. `helm template` sees no cluster, and skips these two checks. */}}
{{- $installed := list }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
  {{- $labels := .spec.selector.matchLabels | default dict }}
  {{- if and (eq (get $labels "app.kubernetes.io/name") "starling") (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
    {{- $installed = append $installed (get $labels "app.kubernetes.io/component") }}
  {{- end }}
{{- end }}
{{- range $installed }}
  {{- if not (has . $shards) }}
    {{- fail (printf "shards=%v would stop shard %s, and nobody would serve its keys; to get fewer shards, restore a backup into a new cluster" $.Values.shards .) }}
  {{- end }}
{{- end }}
{{- range $shards }}
  {{- $has_run := or (has . $installed) (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%s-0" $.Release.Name .)) }}
  {{- if and $installed (not $has_run) (not (get $.Values.splits .)) }}
    {{- fail (printf "shard %s is new, and would get no slots; name the shard to split, as in splits.%s=s1" . .) }}
  {{- end }}
{{- end }}
