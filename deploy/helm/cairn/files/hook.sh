#!/bin/bash
# Runs before an upgrade or a rollback, and fails if that could cost the quorum. It also removes the members of a shrink.
# With the argument "move", it runs after an upgrade that changed clusterDomain.
# A rollback repeats an old revision's Job, so the RECORDED_* variables come from ConfigMaps and not from the template.
set -euf
: "${NAME:?}" "${DOMAIN:?}" "${FIRST_PEER:?}" "${REPLICAS:?}" "${TIMEOUT:?}" "${TEMPLATE=}" "${RESTORED=}" "${HOOK_SIZE=}"
: "${RECORDED_MEMBERS=}" "${RECORDED_SIZE=}" "${RECORDED_STOPPED=}" "${RECORDED_TEMPLATE=}" "${RECORDED_RESTORED=}"
readonly SKIP="hooks.enabled=false or --no-hooks skips this check."

fail() {
  echo "Error: $*" >&2
  exit 1
}

# A sidecar or a network policy may take effect late.
retry() {
  until "$@"; do
    [ "$SECONDS" -lt "$TIMEOUT" ] || return
    sleep 1
  done
}

# Prints a letter for each of the first $1 pods: R if it is ready, N if it is not, and U if it is unreachable. This needs no login.
readiness() {
  for ((n = 0; n < $1; n++)); do
    # shellcheck disable=SC2016 # The inner shell expands it.
    case $(timeout 6 bash -c 'exec 3<>"/dev/tcp/$0/2381" && printf "GET /readyz HTTP/1.0\r\n\r\n" >&3 && head -n 1 <&3' \
      "$NAME-$n.$DOMAIN" 2>/dev/null) in
      HTTP/*" 200"*) printf R ;;
      HTTP/*) printf N ;;
      *) printf U ;;
    esac
  done
}

# The StatefulSet replaces the last pod first and waits for it, but ignores the state of the earlier ones.
may_restart() {
  states=$(readiness "$1")
  local ready=${states//[^R]/} unready=${states//[^N]/}
  [[ $states =~ ^R+[NU]*$ ]] || ((2 * (${#ready} - 1) > $1)) || { [ -z "$ready" ] && ((2 * ${#unready} > $1)); }
}

check_restart() {
  ! retry may_restart "$1" || return 0
  [[ $states = *R* ]] ||
    fail "this Job reaches too few members on port 2381 to tell whether a restart is safe. Nothing was changed." \
      "If they run, admit its pod in your network policy; hooks.podLabels labels it. If the cluster is down, $SKIP"
  local before=${states%%[NU]*}
  fail "$NAME-${#before} is not ready, so restarting another member would lose the quorum. Nothing was changed. Repair it first." \
    "If it needs this upgrade, add updateStrategy.type=OnDelete, delete its pod, and go back to RollingUpdate once it is ready."
}

check_password() {
  case $(CAIRNCTL_USER=root CAIRNCTL_PASSWORD=$1 cairnctl auth status 2>&1) in
    *"authentication failed"*) fail "root has another password. Change it with 'cairnctl user passwd root' first." ;;
    *"Status: "*) ;;
    *) echo "The cluster does not respond, so root's password was not verified." ;;
  esac
}

# Runs `cluster resize`, and sets size and voters from its report.
membership() {
  report=$(cairnctl cluster resize -w json "$@") || return
  echo "$report"
  size=$(echo "$report" | sed -n 's/.*"size":\([0-9]*\).*/\1/p')
  voters=$(echo "$report" | sed -n 's/.*"voters":\[\([^]]*\)\].*/\1/p' | tr -d '"' | tr , '\n')
  if [ -z "$size" ] || [ -z "$voters" ]; then fail "cannot read this report"; fi
}

# As root by its certificate, or else by its password.
log_in() {
  unset CAIRNCTL_USER CAIRNCTL_PASSWORD
  if [ -z "$password" ]; then membership; return; fi
  if [ -n "${CAIRNCTL_CERT-}" ] && membership; then return; fi
  export CAIRNCTL_USER=root CAIRNCTL_PASSWORD=$password
  membership
}

# Filters names: prints those that will have no pod, and fails if there are none.
without_pod() {
  grep -vxF "$(seq -f "$NAME-%g" 0 $((REPLICAS - 1)))"
}

shrink() {
  retry log_in ||
    fail "cannot resize from $pods to $REPLICAS: the cluster is stopped, has no quorum, rejects root's login or is out of this" \
      "Job's reach. Nothing was changed. Bring it back with replicas=$pods first."
  # The last names leave first.
  if stranded=$(echo "$voters" | head -n "$REPLICAS" | without_pod); then
    fail "$stranded would remain a voter without a pod. The first $REPLICAS pods must be ready first. Nothing was changed."
  fi
  local declared=$size
  # Only a size that was just lowered keeps out the pods of an unfinished growth.
  if [ "$declared" -le "$REPLICAS" ] && [ "$recorded" -gt "$REPLICAS" ]; then
    membership $((REPLICAS + 1)) --timeout 10s
    sleep 1
  fi
  # It waits, because while fewer than REPLICAS vote, a pod that is about to be deleted could still join.
  if ! membership "$REPLICAS" --wait --timeout "$((TIMEOUT - SECONDS > 5 ? TIMEOUT - SECONDS : 5))s" || echo "$voters" | without_pod; then
    # Otherwise the cluster would go on shrinking after the upgrade has failed.
    ((declared >= recorded)) || declared=$recorded
    membership "$declared" --timeout 10s || echo "Once it has a quorum, run: cairnctl cluster resize $declared" >&2
    fail "the cluster did not reach $REPLICAS members on the first $REPLICAS pods. No pod was deleted. Run cairnctl doctor."
  fi
}

# New pods dial the recorded peer URL, which a sole member keeps when clusterDomain changes.
update_sole_url() {
  local members id name url
  members=$(cairnctl member list) || return
  IFS=', ' read -r id _ name url _ <<<"$members"
  [[ $members = *$'\n'* || $name != "$NAME-0" || $url = "$FIRST_PEER" ]] || cairnctl member update "$id" --peer-urls="$FIRST_PEER"
}

read_password() { [ ! -e "/etc/cairn/$1/password" ] || tr -d '\r\n' <"/etc/cairn/$1/password"; }

password=$(read_password auth)
if [ "${1-}" = move ]; then
  retry log_in && retry update_sole_url && exit 0
  fail "cannot record the peer URL $FIRST_PEER. If clusterDomain is wrong, upgrade with the right one. Otherwise, once $NAME-0" \
    "is ready, run in it: cairnctl member update $NAME-0 --peer-urls=$FIRST_PEER"
fi
# Argo CD runs this Job before a first install too.
[ -n "$RECORDED_MEMBERS" ] || exit 0
[ "$RECORDED_SIZE" != 0 ] || RECORDED_SIZE=
recorded=${RECORDED_SIZE:-${HOOK_SIZE:-$(echo "$RECORDED_MEMBERS" | tr , '\n' | wc -l)}}
# `kubectl scale` may have added pods.
pods=$recorded
while [ "$pods" -lt 15 ] && timeout 2 getent hosts "$NAME-$pods.$DOMAIN" >/dev/null; do pods=$((pods + 1)); done
staying=$((pods < REPLICAS ? pods : REPLICAS))

if [ -n "$RESTORED" ] && [ "$RESTORED" != "$RECORDED_RESTORED" ] && [[ -z $RECORDED_RESTORED || $(readiness "$pods") = *R* ]]; then
  fail "an upgrade cannot restore: install a new release, or set restore.enabled=false."
fi
next=$(read_password next)
if [ -n "$next" ] && [ "$next" != "$password" ]; then
  check_password "$next"
  password=$next
fi
# TEMPLATE is empty if no pod is replaced by itself.
if [ -n "$TEMPLATE" ] && [ "$TEMPLATE" != "$RECORDED_TEMPLATE" ] && [ "$staying" -gt 1 ] && [ "$RECORDED_STOPPED" != true ]; then
  check_restart "$staying"
fi
if [ "$REPLICAS" -lt "$pods" ]; then
  shrink
elif ! log_in; then
  echo "The cluster does not respond, so its membership stays as it is."
elif [ "$size" -gt "$REPLICAS" ] || echo "$voters" | without_pod; then
  shrink # Pods were removed without this Job.
elif [ "$size" -lt "$REPLICAS" ]; then
  retry update_sole_url # A rendered chart cannot see that clusterDomain changes.
  # New pods raise the size themselves, but not those that a failed shrink has left waiting.
  membership "$REPLICAS" --timeout 10s || true
fi
