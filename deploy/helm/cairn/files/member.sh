#!/bin/sh
# Starts cairnd. A request for --force-new-cluster is deleted first, so that it takes effect at most once.
set -eu
request=/var/lib/cairn/force-new-cluster
if [ -e "$request" ]; then
  # The quorum may have returned since a forgotten request.
  if [ -n "$(find "$request" -mmin -10)" ]; then
    set -- "$@" --force-new-cluster
  else
    echo "ignoring $request, which is older than 10 minutes" >&2
  fi
  rm "$request"
  sync /var/lib/cairn
fi
# The hooks' record overrides the revision's state, which a rollback can take back to "new".
exec cairnd "$@" --initial-cluster-state="${RECORDED_STATE:-${STATE:?}}"
