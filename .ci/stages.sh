# shellcheck shell=bash
# What .ci/run and .ci/full share.

# Taken from the build files, so that a new program runs under the sanitizers without being listed.
test_programs() { git grep -hoP '^\s*cairn_test\(\K\w+' -- '*CMakeLists.txt'; }
# The parts that read from the network.
export NETWORK_TESTS="raft_transport_test kv_tls_test kv_net_test kv_http_test kv_api_test kv_http2_test"

passed=0
failed=0
skipped=0
# stage NAME COMMAND...: says how long it took, and adds up the tests that it ran.
stage() {
  local name=$1 out status=0 began=$SECONDS counts p f s
  shift
  out=$(mktemp)
  echo "### $name"
  "$@" 2>&1 | tee "$out" || status=$?
  counts=$(sed -nE 's/^([0-9]+) passed, ([0-9]+) failed, ([0-9]+) skipped$/\1 \2 \3/p' "$out" | tail -n 1)
  rm -f "$out"
  if [ -n "$counts" ]; then
    read -r p f s <<<"$counts"
    passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  fi
  echo "### $name: $((SECONDS - began)) s"
  [ "$status" -eq 0 ] || { echo "### $name failed"; exit "$status"; }
}

print_totals() { printf '\n%s\n' "$passed passed, $failed failed, $skipped skipped"; }
