{{/* Names and addresses. A list is returned as text with commas. An argument of several parts is a list that begins with the root. */}}

{{/* s1,s2,… */}}
{{- define "starling.shards" -}}
  {{- range $index := until (int .Values.shards) }}{{ if $index }},{{ end }}s{{ add1 $index }}{{ end }}
{{- end }}

{{/* (root, shard): the selector of its pods */}}
{{- define "starling.selector" -}}
app.kubernetes.io/name: starling
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* (root, pod, region): the pod's DNS name. A region is an item of `peers`, or the values themselves. */}}
{{- define "starling.host" -}}
  {{- $release := (first .).Release }}
  {{- index . 1 }}.{{ $release.Name }}-peers.{{ $release.Namespace }}.svc.{{ (last .).clusterDomain }}
{{- end }}

{{/* (pod, region): the pod's name as a member, which is unique among all regions */}}
{{- define "starling.member" -}}
  {{- first . }}{{ with (last .).region }}.{{ . }}{{ end }}
{{- end }}

{{/* (root, shard): its members. The regions take turns, so that the first few make good voters. All regions get the same order. */}}
{{- define "starling.members" -}}
  {{- $root := first . }}
  {{- $regions := dict }}
  {{- $most := 0 }}
  {{- range prepend $root.Values.peers $root.Values }}
    {{- $_ := set $regions .region . }}
    {{- $most = max $most .members }}
  {{- end }}
  {{- $names := list }}
  {{- range $ordinal := until (int $most) }}
    {{- range $region := $regions }}
      {{- if lt $ordinal (int $region.members) }}
        {{- $pod := printf "%s-%s-%d" $root.Release.Name (last $) $ordinal }}
        {{- $names = append $names (include "starling.member" (list $pod $region)) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- join "," $names }}
{{- end }}

{{/* (root, shard, regions, port): addresses of its first three pods in each region. More members then restart no pod. */}}
{{- define "starling.addresses" -}}
  {{- $root := first . }}
  {{- $addresses := list }}
  {{- range $region := index . 2 }}
    {{- range $ordinal := until (int (min 3 $region.members)) }}
      {{- $pod := printf "%s-%s-%d" $root.Release.Name (index $ 1) $ordinal }}
      {{- $addresses = append $addresses (printf "%s:%d" (include "starling.host" (list $root $pod $region)) (last $)) }}
    {{- end }}
  {{- end }}
  {{- join "," $addresses }}
{{- end }}
