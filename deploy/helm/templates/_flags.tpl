{{/* (root, shard): the flags of kvd.

No pod has --slots: after the loss of its volume it would claim slots that may have moved (R11.1). Only the Job of `helm install` claims them.
*/}}
{{- define "starling.flags" -}}
{{- $root := first . }}
{{- $shard := last . }}
{{- $values := $root.Values -}}
- --data=/var/lib/starling/data
- --name={{ include "starling.member" (list "$(POD_NAME)" $values) }}
{{- if and $values.region (not (hasKey ($values.flags | default dict) "zone")) }}
- --zone={{ $values.region }}
{{- end }}
- --client=0.0.0.0:7001
- --peer=0.0.0.0:7002
- --resp=0.0.0.0:6380
- --http=0.0.0.0:7080
- --advertise={{ include "starling.host" (list $root "$(POD_NAME)" $values) }}:7002
{{- /* Several cluster clients never leave a dead node, so they learn only the Service. Without a domain, it is that of their own region. */}}
- --advertise-resp={{ $root.Release.Name }}-{{ $shard }}.{{ $root.Release.Namespace }}.svc:6380
- --shard={{ $shard }}
{{- /* An empty pod becomes a member of the first shard that it reaches, so the list never mixes two. A sole member has nobody to join. */}}
{{- $parent := get $values.splits $shard }}
{{- $regions := prepend $values.peers $values }}
{{- if and $values.peers (not $values.newCluster) (not $parent) }}
  {{- /* The pods of a new region would meet each other first, and serve before they have the data (R5.7). */}}
  {{- $regions = $values.peers }}
{{- end }}
{{- if or $parent $values.peers (gt (int $values.members) 1) }}
- --join={{ include "starling.addresses" (list $root ($parent | default $shard) $regions 7002) }}
{{- end }}
{{- if ne $shard "s1" }}
- --meet={{ include "starling.addresses" (list $root "s1" (list $values) 7002) }}
{{- else if and (gt (int $values.shards) 1) (not (get $values.splits "s2")) }}
- --meet={{ include "starling.addresses" (list $root "s2" (list $values) 7002) }}
{{- end }}
{{- if $values.tls.enabled }}
- --tls-cert=/etc/starling/tls.crt
- --tls-key=/etc/starling/tls.key
- --tls-ca=/etc/starling/ca.crt
- --tls-clients={{ $values.tls.clients }}
{{- else }}
- --insecure
{{- end }}
{{- if $values.auth.passwordSecret }}
- --default-password-file=/etc/starling/password
{{- end }}
{{- if $values.auth.usersSecret }}
- --acl-file=/etc/starling/users.acl
{{- end }}
{{- if and ($values.backup | default dict).schedule (not (hasKey ($values.flags | default dict) "feed-retention")) }}
- --feed-retention={{ $values.backup.retention }}
{{- end }}
{{- range $flag, $value := $values.flags }}
- {{ include "starling.argument" (printf "--%s=%s" $flag (kindIs "string" $value | ternary $value (toJson $value))) }}
{{- end }}
{{- end }}
