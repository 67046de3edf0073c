#!/bin/bash
# Every bug that the sources can switch on has a row in tests/sabotage or tests/RECORD.md, and every row a bug. Without this a
# switch that nobody runs would pass for one that is noticed. Argument: the root of the sources.
set -eu
cd "$1"

# Without line breaks: clang-format puts a long name on a line of its own.
in_sources() { find raft kv cmd -name '*.h' -o -name '*.cc' | xargs cat | tr -d '\n' | grep -oE 'Sabotaged\( *"[^"]+' | cut -d'"' -f2 | sort -u; }
in_tables() { /usr/bin/python3 tests/sabotage/run.py --list | sort -u; }

if ! diff <(in_sources) <(in_tables); then
  echo "< only in the sources, > only in the tables of tests/sabotage/BUGS.md and tests/RECORD.md"
  exit 1
fi
# A header's would be on in some sources and off in others (cmake/CairnUnity.cmake).
if grep -rln --include='*.h' 'Sabotaged(' raft kv cmd | grep -v '^raft/base/sabotage.h$'; then
  echo "switches belong into sources: the headers above have some"
  exit 1
fi
[ "$(in_sources | wc -l)" -gt 25 ]
