#!/bin/bash
# The server's deadlines and intervals use kv/model/monotonic_time.h or steady_clock, so that setting the wall clock does
# not change them. Argument: the root of the sources.
set -u
cd "$1" || exit 1

readonly DEADLINE='WithDeadline\(|absl::Now\(\) *[-+<>]|[-+<>=] *absl::Now\(\)'
# These compare dates.
readonly DATES='^(kv/node/node_tls|kv/feature/repair/offline/report|kv/feature/recovery/(backup/backup_schedule|parts/backups|objects/s3/aws_credentials))\.cc:'

grep -qE "$DEADLINE" <<<'deadline = absl::Now() + timeout;' || { echo "the pattern finds nothing"; exit 1; }
if grep -rnE --include='*.cc' --include='*.h' "$DEADLINE" kv raft cmd/cairnd | grep -vE "$DATES"; then
  echo "these lines follow the wall clock; use MonotonicNow()"
  exit 1
fi
