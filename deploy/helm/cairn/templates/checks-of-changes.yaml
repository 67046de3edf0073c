{{- /* Compares the values with what Kubernetes holds. These fail before any hook has changed the cluster. */}}
{{- $name := include "cairn.name" . }}
{{- $state := include "cairn.state" . | fromYaml }}
{{- $replicas := int .Values.replicas }}
{{- $size := int $state.size }}
{{- /* A new cluster without a ready pod may have run. A changed foundBefore is the operator's statement that it has not. */}}
{{- $neverRan := and $state.founding .Values.foundBefore (ne .Values.foundBefore (get $state.members "foundBefore")) }}
{{- $hasData := or $state.founded (and $state.claims (not $neverRan)) }}
{{- $unless := $state.founded | ternary "" (print ". If the cluster has never run, add foundBefore=" (include "cairn.timestamp" (dateModify "2h" now))) }}

{{- with $state.etcdClaim }}
  {{- fail (printf "the claim %s is etcd's: choose another name, and see docs/from-etcd/bitnami.md" .) }}
{{- end }}
{{- if and .Release.IsUpgrade (not $state.set) (not (lookup "v1" "Service" .Release.Namespace (print $name "-peers"))) }}
  {{- /* The Service, because an expansion deletes the StatefulSet. */}}
  {{- range (lookup "v1" "Service" .Release.Namespace "").items }}
    {{- $labels := .spec.selector | default dict }}
    {{- $chart := dig "annotations" "cairn/chart" "" .metadata }}
    {{- if and (hasSuffix "-peers" .metadata.name) (eq $chart $.Chart.Name) (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
      {{- fail (printf "the cluster is named %s, and under the name %s it would start empty: keep nameOverride and fullnameOverride" (trimSuffix "-peers" .metadata.name) $name) }}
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
  {{- end }}
{{- else if not (or $state.online .Values.foundBefore .Values.founded) }}
  {{- fail (printf "a rendered chart restores only once if it has a deadline: set foundBefore, for example to %s" (include "cairn.timestamp" (dateModify "24h" now))) }}
{{- else if and $restored $state.founding }}
  {{- /* The earlier restore may have failed. If it has left data, the pods refuse this one. */}}
{{- else if and $state.claims (not $state.set) (not $state.pods) }}
  {{- fail (printf "the claims data-%s-* may hold an earlier cluster. To restore, choose another release name, or delete the claims. To continue with their data, set restore.enabled=false" $name) }}
{{- else if and (ne $restored (include "cairn.restored" .)) (or $state.founded $state.claims) }}
  {{- fail "an upgrade cannot restore: install a new release, or set restore.enabled=false" }}
{{- end }}

{{- if $hasData }}
  {{- with $state.members.firstPeer }}
    {{- if and (ne . (include "cairn.url" (list $ 0 2380))) (not (include "cairn.changesDomain" $)) }}
      {{- fail (printf "the members have URLs such as %s: TLS cannot be turned on or off, and clusterDomain changes only for a cluster that keeps replicas=1, with hooks.enabled%s" . $unless) }}
    {{- end }}
  {{- end }}
  {{- if ne (ne (get $state.members "persistent") "false") (not (empty (include "cairn.persistent" .))) }}
    {{- fail (print "persistence.enabled cannot change: restore a snapshot into a new release" $unless) }}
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
