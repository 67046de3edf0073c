#!/bin/sh
# Starts cairnd. A request for --force-new-cluster is deleted first, so that it takes effect at most once.
set -eu
fail() {
  echo "Error: $*" >&2
  exit 1
}
# The record overrides the revision's state, which a rollback can take back to "new".
state=${RECORDED_STATE:-${STATE:?}}
# The deadline is empty in a rendered chart, and unset without persistence.
if [ "$state" = new ] && [ -z "${ETCD_FOUND_BEFORE-unset}" ]; then
  if [ -n "${RECORDED_SYNC-}" ] && [ -z "${RECORDED_APPLY-}" ]; then
    state=existing
    [ -e /var/lib/cairn/data/identity ] ||
      echo "This member has no data, and joins the cluster that the ConfigMap $RECORDED_SYNC records. A new cluster needs foundBefore." >&2
  elif [ -n "${RECORDED_APPLY-}" ] || [ -e /var/lib/cairn/data/identity ]; then
    echo "Warning: the loss of all volumes would start an empty cluster. Once the cluster runs, set the chart's value founded=true." >&2
  fi
fi
if [ "${TLS_MODE-}" = generated ] && ! cmp -s /etc/cairn/server/ca.crt /etc/cairn/root/ca.crt; then
  fail "the server certificate has another CA than the clients trust, as after a second 'helm template'. Apply the previous manifest."
fi
# cairnd ignores a restore if it has data, and the chart cannot always see that a claim has some.
origin=/var/lib/cairn/restored
if [ ! -e /var/lib/cairn/data/identity ]; then
  if [ -n "${RESTORED-}" ]; then printf %s "$RESTORED${INSTALLED-}" >"$origin" && sync "$origin" /var/lib/cairn; else rm -f "$origin"; fi
elif [ -n "${RESTORED-}" ] && [ "$state" = new ] && [ "$(cat "$origin" 2>/dev/null)" != "$RESTORED${INSTALLED-}" ]; then
  fail "this volume has data that is not from this restore. Set restore.enabled=false to continue with it, or restore onto new claims."
fi
request=/var/lib/cairn/force-new-cluster
if [ -e "$request" ]; then
  # The quorum may have returned since a forgotten request.
  if [ -n "$(find "$request" -mmin -10)" ]; then
    set -- "$@" --force-new-cluster
    # Also for a sole member, whose volume may be an older copy.
    export ETCD_FORCE_NEW_CLUSTER_BUMP_AMOUNT="${ETCD_FORCE_NEW_CLUSTER_BUMP_AMOUNT:-1000000000000}"
    # cairnd would ignore the flag if its previous start had it too.
    rm -f /var/lib/cairn/data/forced
  else
    echo "ignoring $request, which is older than 10 minutes" >&2
  fi
  rm "$request"
  sync /var/lib/cairn
fi
exec cairnd "$@" --initial-cluster-state="$state"
