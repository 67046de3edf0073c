#!/usr/bin/env bash
# tsan_torture.sh [TIME]: members with ThreadSanitizer under faults. A report ends the member, which fails the run.
# The seed draws the members' --cores.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

./dev build tsan cairnd
TSAN_OPTIONS="suppressions='$PWD/tests/tsan.supp' halt_on_error=1 history_size=7" \
  exec ./dev torture --secure --time "${1:-1m}" --server build/tsan/bin/cairnd --max-rate 30 --min-rate 1 \
  --nemesis kill,restart,partition,thin-links,snapshot,disaster-crash
