#!/bin/bash
# Every bug that the sources can switch on has a row in tests/sabotage or tests/RECORD.md, and every row a bug. Without this a
# switch that nobody runs would pass for one that is noticed. Argument: the root of the sources.
set -eu
cd "$1"

applied=$(/usr/bin/python3 tests/sabotage/replacements.py)
in_sources() { sort -u <<<"$applied"; }
in_tables() { /usr/bin/python3 -B tests/sabotage/run.py --list | sort -u; }

if ! diff <(in_sources) <(in_tables); then
  echo "< has no check in tests/sabotage/bugs or tests/RECORD.md, > has no replacement"
  exit 1
fi
if grep -rnE --include='*.h' --include='*.cc' 'Sabotaged|CAIRN_SABOTAGE' raft kv cmd jepsen; then
  echo "the switches above belong in tests/sabotage/bugs, as replacements"
  exit 1
fi
[ "$(in_sources | wc -l)" -gt 25 ]
