#!/usr/bin/env bash
# The plugin notices each way in which a source can lean on its neighbour, and lets be what a header shares.
# usage: sources_apart_test.sh PLUGIN
set -euo pipefail
plugin=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

echo 'int Shared();' >shared.h
cat >first.cc <<'END'
#include "shared.h"
namespace {
struct Private {};
using Alias = int;
int Overloaded(int) { return 1; }
}
int Shared() { return Overloaded(__builtin_abs(0)); }
END
printf '#include "%s"\n' first.cc second.cc >group.cc

# verdict SECOND_SOURCE: what is said of the two together; empty if they are fine.
verdict() {
  echo "$1" >second.cc
  clang-tidy-22 -load "$plugin" --config '{Checks: "-*,modernize-use-nullptr"}' --quiet group.cc -- -std=c++23 2>/dev/null || true
}
# refused TEXT SECOND_SOURCE
refused() { [[ $(verdict "$2") == *"$1"* ]] || { echo "not refused with '$1': $2" >&2; exit 1; }; }

refused 'Overloaded belongs to' 'namespace { int Overloaded(long) { return 2; } } int F() { return Overloaded(0); }'
refused 'Overloaded belongs to' 'template <class T> int G(T t) { return Overloaded(t); } int F() { return G(0); }'
refused 'Private belongs to' 'int F() { return sizeof(Private); }'
refused 'Alias belongs to' 'Alias F() { return 0; }'
refused 'kSpare is not used' 'constexpr int kSpare = 1;'
said=$(verdict $'#include "shared.h"\nint F() { return __builtin_abs(Shared()); }')
[ -z "$said" ] || { echo "refused what a header declares: $said" >&2; exit 1; }
