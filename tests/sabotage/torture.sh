#!/bin/sh
# torture.sh [migrate] FLAG...: `cairn-torture run` or `migrate` with the scripted faults, on servers with the bug that CAIRN_SABOTAGE names.
set -u
verb=run
if [ "${1-}" = migrate ]; then
  verb=$1
  shift
fi
builds=$(cd "$(dirname "$0")/../../build" && pwd)
folder=$(mktemp -d -p /dev/shm)
trap 'rm -rf "$folder"' EXIT
verdict=$("$builds/release/bin/scripted_torture" "$verb" --server "$builds/sabotage/bin/cairnd" --out "$folder/run" \
  --server-flags=--disk-reserve-bytes=1048576 "$@" 2>&1 | tail -n 1)
echo "$verdict"
# Whether the servers came by the bug, and what they said of it.
grep -rhao 'sabotaged: .*' "$folder/run/logs" | sort -u
grep -rhao 'invariant broken: .*' "$folder/run/logs" | head -n 1
case $verdict in
  PASS* | VOID*) exit 0 ;;  # A void run has noticed nothing.
  *) exit 1 ;;
esac
