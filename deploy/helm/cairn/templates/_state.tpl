{{/*
What Kubernetes holds of this release, as YAML. Under `helm template` nothing is found, and "online" is false.
  members      the ConfigMap's data, as the previous revision wrote it
  set          the StatefulSet's spec
  size         the last number of replicas above 0
  pods, ready  how many member pods there are, and how many of them are ready
  keepsIds     the members have run with fixed user IDs
  claims       one more than the highest ordinal whose claim may hold data
  unbound      the specs of the other claims, by name
  etcdClaim    a claim of that name that another chart made
  leftover     there are only the records of a cluster whose pods and claims are gone
  recorded     the ConfigMap NAME-founded says that the cluster has run
  founded      the cluster is known to have run
  foundBefore  until when empty members may found it
  founding     that time is in the future
*/}}
{{- define "cairn.state" -}}
{{- /* All templates must see the same state. */}}
{{- if not (hasKey . "cairnState") }}{{ $_ := set . "cairnState" (include "cairn.readState" .) }}{{ end }}
{{- .cairnState }}
{{- end }}

{{- define "cairn.timestamp" }}{{ dateInZone "2006-01-02T15:04:05Z" . "UTC" }}{{ end }}

{{- define "cairn.readState" -}}
{{- $name := include "cairn.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $members := (lookup "v1" "ConfigMap" $namespace (print $name "-members")).data | default dict }}
{{- $recorded := ((lookup "v1" "ConfigMap" $namespace (print $name "-founded")).data).state }}
{{- $set := (lookup "apps/v1" "StatefulSet" $namespace $name).spec | default dict }}
{{- $list := lookup "v1" "PersistentVolumeClaim" $namespace "" }}
{{- $claims := 0 }}
{{- $unbound := dict }}
{{- $etcdClaim := "" }}
{{- range $list.items }}
  {{- if or .metadata.deletionTimestamp (not (regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name)) }}
  {{- else if eq (dig "labels" "app.kubernetes.io/component" (dig "labels" "app.kubernetes.io/name" "" .metadata) .metadata) "etcd" }}
    {{- $etcdClaim = .metadata.name }}
  {{- else if or .spec.volumeName .spec.dataSource .spec.dataSourceRef .spec.selector }}
    {{- $claims = splitList "-" .metadata.name | last | atoi | add1 | max $claims }}
  {{- else }}
    {{- $_ := set $unbound .metadata.name .spec }}
  {{- end }}
{{- end }}

{{- $deadline := get $members "foundBefore" }}
{{- $pods := 0 }}
{{- $ready := 0 }}
{{- $neverStarted := false }}
{{- range max $members.size $set.replicas $claims | min 15 | int | until }}
  {{- $pod := lookup "v1" "Pod" $namespace (printf "%s-%d" $name .) }}
  {{- if and $pod (not ($pod.metadata).deletionTimestamp) }}
    {{- $pods = add1 $pods }}
    {{- range $pod.status.conditions }}
      {{- if and (eq .type "Ready") (eq .status "True") }}{{ $ready = add1 $ready }}{{ end }}
    {{- end }}
    {{- /* A founding needs every pod. */}}
    {{- if and (eq $pod.status.phase "Pending") (not $pod.spec.initContainers | or (not $pod.spec.nodeName)) (lt $pod.metadata.creationTimestamp $deadline) }}
      {{- $neverStarted = true }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $leftover := not (or $set $pods $claims) }}
{{- if $leftover }}{{ $members = dict }}{{ $deadline = "" }}{{ end }}
{{- $founded := or $ready (eq (get $members "founded") "true") (and $recorded (not $leftover)) }}
{{- $now := include "cairn.timestamp" now }}
{{- $late := and $deadline (lt $deadline $now) }}
{{- if .Values.foundBefore }}
  {{- $deadline = .Values.foundBefore }}
{{- else if and $list .Values.replicas (not $founded) (or (not $late) $neverStarted) }}
  {{- $deadline = include "cairn.timestamp" (dateModify "1h" now) }}
{{- end }}
{{- toYaml (dict
  "online" (not (empty $list))
  "members" $members
  "set" $set
  "size" (max $members.size $set.replicas)
  "pods" $pods
  "ready" $ready
  "keepsIds" (and (not (empty $founded)) (eq (get $members "fixedIds") "true"))
  "claims" $claims
  "unbound" $unbound
  "etcdClaim" $etcdClaim
  "leftover" $leftover
  "recorded" (not (empty $recorded))
  "founded" (not (empty $founded))
  "foundBefore" $deadline
  "founding" (and (not $founded) (not .Values.founded) (lt $now $deadline))) }}
{{- end }}

{{/* Not empty if a sole member gets another clusterDomain. It needs no peer to become ready, so it runs with a wrong one too. */}}
{{- define "cairn.changesDomain" -}}
{{- $state := include "cairn.state" . | fromYaml }}
{{- $recorded := get $state.members "firstPeer" }}
{{- if and (eq (int $state.size) 1) (eq (int .Values.replicas) 1) (include "cairn.unlessFalse" .Values.hooks.enabled)
  (hasPrefix (print (include "cairn.scheme" .) ":") $recorded)
  (ne $recorded (include "cairn.url" (list . 0 2380))) }}true{{ end }}
{{- end }}

{{/* Not empty if the upgrade corrects an install whose cluster has not started. */}}
{{- define "cairn.startsAgain" -}}
{{- $state := include "cairn.state" . | fromYaml }}
{{- if and $state.founding $state.set .Values.replicas (or
  (ne (int $state.set.replicas) (int .Values.replicas))
  (ne (get $state.members "template") (include "cairn.templateChecksum" .))
  (include "cairn.storageChanges" .)
  (lt (get $state.members "foundBefore") (include "cairn.timestamp" now))) }}true{{ end }}
{{- end }}
