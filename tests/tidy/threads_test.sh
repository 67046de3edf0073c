#!/bin/bash
# The programs own threads only through raft/thread/thread.h, and the manual lists the server's. The client library is exempt,
# because its headers are installed. Argument: the root of the sources.
set -u
cd "$1" || exit 1

readonly RAW='std::j?thread\b([^:]|$)|pthread_(create|setname_np)\b'
search() { grep -rE --include='*.cc' --include='*.h' "$@" kv raft cmd jepsen; }

for planted in 'std::thread thread_;' 'std::vector<std::jthread> all;' 'pthread_setname_np(handle, name);'; do
  grep -qE "$RAW" <<<"$planted" || { echo "the pattern misses: $planted"; exit 1; }
done
if search -n "$RAW" | grep -vE '^(kv/client|raft/thread)/'; then
  echo "these lines make or name a thread themselves; use Thread of raft/thread/thread.h"
  exit 1
fi

# A name is recognized by the lambda that follows it.
names=$(search -oh '"cairn-[a-z-]+", \[' | cut -d '"' -f 2)
[ -n "$names" ] || { echo "no thread name was found"; exit 1; }
count=$(search -oh '(Thread\(|emplace_back\(|_\(|_\{|loop\{|start\()"cairn-[a-z-]+"' | cut -d '"' -f 2 | sort -u | wc -l)
[ "$count" -le 20 ] || { echo "there are $count thread names; use Job of raft/thread/job.h"; exit 1; }
for name in $names; do
  grep -qF "\`$name\`" docs/internals/architecture.md || { echo "docs/internals/architecture.md lacks the thread $name"; exit 1; }
done
