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
for words in "puts, one node ÷ echo" "Kubernetes mix, TLS ÷ etcd" "one-put transactions ÷ etcd" "ranges of 1,000 keys ÷ etcd" \
  "puts by pipelined sessions ÷ etcd’s" "memory with many keys ÷ etcd" "restart with them to a read ÷ etcd" \
  "event p99, 10,000 watchers ÷ etcd" "puts, grown store ÷ small one" "leader frozen to a write, p99 ms" \
  "puts, 1,024 in flight ÷ etcd" "sustained node Leases, p99 ms" "sustained puts, last tenth ÷ first" "large store, disk ÷ live data" \
  "sustained puts, last tenth ÷ etcd" \
  "puts with TLS and auth ÷ plain" "first page after a restart ÷ etcd" "expiry of many leases, ms" "quiet put p99 beside large puts, ms"; do
  grep -q "^$words .* \(reached\|missed\)$" "$folder/text" || { echo "missing: $words"; failed=1; }
done
# Not its goal: that is left out where a busy machine does not keep the pace.
grep -q "^Those puts beside a compaction" "$folder/text" || { echo "missing: puts beside chores"; failed=1; }
grep -q "^Node Leases over TLS\|no rate down to" "$folder/text" || { echo "missing: node Leases"; failed=1; }
grep -q "^200 puts a second over TLS" "$folder/text" || { echo "missing: puts at a low rate"; failed=1; }
grep -q "^Puts in sessions" "$folder/text" || { echo "missing: puts in sessions"; failed=1; }
grep -qxF "etcd version: $("$2" --version | sed -n '1{s/^etcd Version: //;p}')" "$folder/text" || { echo "missing: the version"; failed=1; }
[ -s "$folder/page.html" ] || { echo "there is no page"; failed=1; }
"$1" compare --quick --rounds 0 --duration 0.4 --kubernetes-rounds 1 --json --cairn "$2" --etcd "$2" --data "$folder" \
  --html "$folder/page.html" |
  /usr/bin/python3 -c 'import json, sys; rate, cpu = json.load(sys.stdin)["goals"]; assert rate["ratio"] > 0 < cpu["ratio"]' ||
  { echo "--json has not printed the two goals, or not those alone"; failed=1; }
[ -z "$(find "$folder" -name 'cairn-bench-*')" ] || { echo "data are left in $folder"; failed=1; }
exit $failed
