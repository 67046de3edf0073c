{{- /* Compares the values with what Kubernetes holds. These fail before any hook has changed the cluster. */}}
{{- $name := include "cairn.name" . }}
{{- $state := include "cairn.state" . | fromYaml }}
{{- $replicas := int .Values.replicas }}
{{- $size := int $state.size }}
{{- $hasData := or $state.founded (and $state.claims (not (and $state.founding $state.set.replicas))) }}

{{- with $state.etcdClaim }}
  {{- fail (printf "the claim %s is etcd's: choose another name, and see docs/from-etcd/bitnami.md" .) }}
{{- end }}
{{- if and .Release.IsUpgrade (not $state.set) }}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
    {{- $labels := .spec.selector.matchLabels | default dict }}
    {{- $chart := dig "annotations" "cairn/chart" (eq (get $labels "app.kubernetes.io/name") "cairn" | ternary $.Chart.Name "") .metadata }}
    {{- if and (eq $chart $.Chart.Name) (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
      {{- fail (printf "the cluster is named %s, and under the name %s it would start empty: keep nameOverride and fullnameOverride" .metadata.name $name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with $state.set.selector }}
  {{- if ne (toJson .matchLabels) (include "cairn.memberLabels" $ | fromYaml | toJson) }}
    {{- fail (printf "the StatefulSet %s has other labels: keep nameOverride and fullnameOverride, or choose a name that is free" $name) }}
  {{- end }}
{{- end }}

{{- $restored := get $state.members "restored" }}
{{- if not .Values.restore.enabled }}
  {{- if and $state.leftover (not .Values.founded) (or .Values.restore.from .Values.restore.to .Values.restore.history) }}
    {{- fail "restore.from, restore.to and restore.history need restore.enabled" }}
  {{- else if and $restored $state.founding $state.set.replicas }}
    {{- fail "the restore is not known to have succeeded, and without it the cluster would start empty: keep the restore's values until a pod is ready" }}
  {{- end }}
{{- else if not (or $state.online .Values.foundBefore .Values.founded) }}
  {{- fail (printf "a rendered chart restores only once if it has a deadline: set foundBefore, for example to %s" (include "cairn.timestamp" (dateModify "24h" now))) }}
{{- else if and $state.claims (not $state.set) (not $state.pods) }}
  {{- fail (printf "the claims data-%s-* hold an earlier cluster: set restore.enabled=false to continue with its data. To restore, choose another release name, or delete the claims" $name) }}
{{- else if and (ne $restored (include "cairn.restored" .)) (or $hasData (and $state.claims (not $restored))) }}
  {{- fail "an upgrade cannot restore: install a new release, or set restore.enabled=false" }}
{{- end }}

{{- if $hasData }}
  {{- with $state.members.firstPeer }}
    {{- if ne . (include "cairn.url" (list $ 0 2380)) }}
      {{- fail (printf "the members have URLs such as %s: TLS cannot be turned on or off, and clusterDomain cannot change" .) }}
    {{- end }}
  {{- end }}
  {{- if ne (ne (get $state.members "persistent") "false") (not (empty (include "cairn.persistent" .))) }}
    {{- fail "persistence.enabled cannot change: restore a snapshot into a new release" }}
  {{- end }}
  {{- if and (not $state.set) (not $state.pods) $size $replicas (ne $size $replicas) }}
    {{- fail (printf "the claims data-%s-* hold a cluster: install with replicas=%d, and resize afterwards" $name $size) }}
  {{- end }}
{{- end }}
{{- /* Pods of a growth that have no volume yet hold no voter. */}}
{{- if and $replicas (not $state.ready) (lt $replicas (min $size $state.claims | int)) (include "cairn.unlessFalse" .Values.hooks.enabled) }}
  {{- fail (printf "cannot resize from %d to %d: the cluster is stopped or has no quorum. Bring it back with replicas=%d first. If it has never run, uninstall it and delete its claims" $size $replicas $size) }}
{{- end }}
{{- if and (include "cairn.storageChanges" .) (not (include "cairn.startsAgain" .)) }}
  {{- fail (printf "a StatefulSet's storage cannot change: run `kubectl delete statefulset %s --cascade=orphan` first; existing claims stay as they are" $name) }}
{{- end }}
