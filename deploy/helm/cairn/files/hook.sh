#!/bin/sh
# The hook Jobs: "resize" runs before the StatefulSet changes, and "setup" after.
# A rollback repeats an old revision's Job, so the RECORDED_* variables come from ConfigMaps and not from the template.
set -euf
: "${NAME:?}" "${REPLICAS:?}" "${TIMEOUT:?}" "${AUTH:?}" "${RECORDED_SIZE=}" "${RECORDED_STATE=}" "${RECORDED_AUTH=}"

password=
[ ! -e /etc/cairn/auth/password ] || password=$(cat /etc/cairn/auth/password)
if [ -n "$password" ] && [ -z "${CAIRNCTL_CERT-}" ]; then
  export CAIRNCTL_USER=root CAIRNCTL_PASSWORD="$password"
fi

fail() {
  echo "Error: $*" >&2
  exit 1
}

# Runs `cluster resize`, and sets size and voters from its report.
membership() {
  report=$(cairnctl cluster resize -w json "$@") || return
  echo "$report"
  size=$(echo "$report" | sed -n 's/.*"size":\([0-9]*\).*/\1/p')
  voters=$(echo "$report" | sed -n 's/.*"voters":\[\([^]]*\)\].*/\1/p' | tr -d '"' | tr , '\n')
  if [ -z "$size" ] || [ -z "$voters" ]; then fail "cannot read this report"; fi
}

# Filters names: prints those that will have no pod, and fails if there are none.
without_pod() {
  grep -vxF "$(seq -f "$NAME-%g" 0 $((REPLICAS - 1)))"
}

resize() {
  if ! membership --timeout 10s; then
    if [ "$RECORDED_STATE" = existing ] && [ "$REPLICAS" != "${RECORDED_SIZE:-$REPLICAS}" ]; then
      fail "cannot resize from $RECORDED_SIZE to $REPLICAS: the cluster is stopped, has no quorum or rejects root's login." \
        "Bring it back with replicas=$RECORDED_SIZE first."
    fi
    echo "The cluster does not respond, so its membership stays as it is."
    return
  fi
  # The last names leave first.
  if stranded=$(echo "$voters" | head -n "$REPLICAS" | without_pod); then
    fail "$stranded would remain a voter without a pod. The first $REPLICAS pods must be ready first. Nothing was changed."
  fi
  previous=$size
  # While fewer than REPLICAS vote, a pod that is about to be deleted could still join.
  [ "$REPLICAS" -ge "$previous" ] || set -- --wait
  if ! membership "$REPLICAS" --timeout "${TIMEOUT}s" "$@" || echo "$voters" | without_pod; then
    # Otherwise the cluster would go on shrinking after the upgrade has failed.
    membership "$previous" --timeout 10s || echo "Once it has a quorum, run: cairnctl cluster resize $previous" >&2
    fail "the cluster did not reach $REPLICAS members on the first $REPLICAS pods. No pod was deleted. Run cairnctl doctor."
  fi
}

set_password() {
  printf '%s\n' "$password" | cairnctl user "$1" root --interactive=false
}

enable_auth() {
  if ! status=$(CAIRNCTL_USER=root CAIRNCTL_PASSWORD="$password" cairnctl auth status 2>&1); then
    echo "$status" >&2
    case $status in
      *"authentication failed"*) fail "root has another password. Change it with 'cairnctl user passwd root' first." ;;
    esac
    [ "$RECORDED_AUTH" = true ] || return 1
    echo "The cluster does not respond, so root's password was not verified."
    return 0
  fi
  case $status in
    *"Status: true"*) ;;
    *) { set_password add || set_password passwd; } && cairnctl auth enable ;;
  esac
}

setup() {
  deadline=$(($(date +%s) + TIMEOUT))
  if [ "$RECORDED_STATE" != existing ]; then
    membership "$REPLICAS" --timeout "${TIMEOUT}s" ||
      fail "the cluster did not start. All $REPLICAS pods must run to found it: see their events and logs."
  fi
  [ "$AUTH" = true ] || return 0
  if [ -z "$password" ] || [ "$password" != "$(printf %s "$password" | tr -d '\r\n')" ]; then
    fail "root's Secret must exist, and its key 'password' must hold one line."
  fi
  until enable_auth; do
    [ "$(date +%s)" -lt "$deadline" ] || fail "authentication is NOT enabled. Repeat the upgrade once all pods are ready."
    sleep 1
  done
}

"$1"
