#!/bin/bash
# A whole comparison, short, with cairnd in the role of etcd, too. Arguments: cairn-bench, cairnd.
set -u
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
ETCD_NAME=of-another-cluster "$1" compare --quick --duration 0.4 --session-turns 2 --many-keys 2000 --most-keys 20000 --failovers 1 \
  --secure-rounds 1 --neighbor-rounds 1 --expiring-leases 100 --node-lease-seconds 1 --kubernetes-nodes 1000 \
  --low-rate-rounds 1 --sustained-lease-seconds 1 --sustained-put-seconds 4 --large-store-mb 2 \
  --kubernetes-rounds 1 --cairn "$2" --etcd "$2" --data "$folder" --html "$folder/page.html" >"$folder/text" ||
  { cat "$folder/text"; exit 1; }
cat "$folder/text"

failed=0
# want LOAD ROW: the block of that load has such a row.
want() { sed -n "/^$1/,/^\$/p" "$folder/text" | grep -q "^  $2" || { echo "missing: $1: $2"; failed=1; }; }
figure=' *[0-9]'
ratio=' .* [0-9.]* ([0-9.]* to [0-9.]*)$'
for load in "Puts, 256 clients" "Puts, 1,024 in flight" "Kubernetes mix" "Transactions of one put" "Ranges of 1,000 keys" \
  "Puts by 8 sessions" "Sustained puts"; do
  want "$load" "throughput,$ratio"
done
want "Puts, 256 clients" "throughput, one node$ratio"
want "Puts of many new keys" "memory,$ratio"
want "First read after a restart" "p50,$ratio"
want "First page of a list" "p50,$ratio"
want "First write after the leader was frozen" "p99,$ratio"
want "Updates of 4 KB" "disk ÷ live data, one node$figure"
# These have no ratio: only cairn runs them, or a busy machine may not keep their pace.
for load in "Puts into a grown store" "Node Leases over TLS, through" "Puts with TLS and auth" "Expiry of many leases" \
  "50 puts a second beside 512" "Those puts beside a compaction" "200 puts a second over TLS" "Puts in sessions"; do
  want "$load" "p50, three nodes$figure"
done
grep -q "^Node Leases over TLS\|no rate down to" "$folder/text" || { echo "missing: node Leases"; failed=1; }
grep -qxF "etcd version: $("$2" --version | sed -n '1{s/^etcd Version: //;p}')" "$folder/text" || { echo "missing: the version"; failed=1; }
[ -s "$folder/page.html" ] || { echo "there is no page"; failed=1; }
"$1" compare --quick --rounds 0 --duration 0.4 --kubernetes-rounds 1 --json --cairn "$2" --etcd "$2" --data "$folder" \
  --html "$folder/page.html" |
  /usr/bin/python3 -c 'import json, sys; data = json.load(sys.stdin); [load] = data["loads"]
assert " to " in load["figures"][0]["ratio"] and len(data["rounds"][load["name"]]) == 2
assert data["failed_trials"] == [] and "warnings" in data' ||
  { echo "--json has not printed the Kubernetes mix, or not that alone"; failed=1; }
[ -z "$(find "$folder" -name 'cairn-bench-*')" ] || { echo "data are left in $folder"; failed=1; }
exit $failed
