#!/bin/bash
# The arrows of the tree (cmd -> kv -> raft, and inside raft towards core) as rules about #include lines. The compiler does
# not keep them: the include path is common to all. Argument: the root of the sources.
set -u

readonly EFFECTS='<(thread|mutex|shared_mutex|condition_variable|future|chrono|ctime|random|fstream|iostream)>'
readonly LIBRARIES='[<"](grpc|grpcpp|google/protobuf|rocksdb|spdlog|prometheus|absl/synchronization|absl/time)/'

# rule FOLDERS PATTERN WHY: prints every #include in the folders (words, below the root) that the pattern finds.
rule() {
  local folder lines
  for folder in $1; do
    if [ ! -d "$root/$folder" ]; then
      echo "$folder: there is no such folder; the rule '$3' watches nothing"
      continue
    fi
    lines=$(cd "$root" && grep -rnP --include='*.h' --include='*.cc' "^[[:space:]]*#[[:space:]]*include[[:space:]]*$2" "$folder")
    [ -n "$lines" ] && sed "s|\$|    <- $3|" <<<"$lines"
  done
}

rules() {
  rule "raft/core raft/base" "$EFFECTS" "the core is a function of its inputs: no thread, clock, chance or file"
  rule "raft/core raft/base" "$LIBRARIES" "the core has no gRPC, RocksDB, logger, lock or clock"
  rule "raft/core raft/base" '"(raft/(lineage|log|thread|transport|replica)|kv|cmd|proto|etcd|cairn)/' "the core is what the others stand on"
  rule "raft/base" '"raft/core/' "base knows no Raft"
  rule "raft/log" '"raft/(transport|replica)/' "the log is driven by the replica"
  rule "raft/lineage" '"raft/(log|transport|replica)/' "the replica and the transport share the lineage"
  rule "raft" '"(kv|cmd|tests)/' "raft replicates opaque bytes"
  rule "kv" '"(cmd|tests)/' "kv is a library"
  rule "kv/feature/etcd" '"kv/feature/recovery/archive/' "the archive is optional"
  rule "cmd" '"tests/' "programs do not need tests"
  rule "kv/api kv/apply kv/store" '"kv/(datadir|config)/' "these get options, not the member's flags and files"
  rule "kv/client" '"(kv/(?!client/|tls/(dial_credentials|dial_protocol|identity|path|probe|trust_store)\.h)|raft/(?!base/))' \
    "the client includes nothing of the server, only the certificate verifier"
  for folder in cairnd cairnctl cairn-bench cairn-router cairn-torture; do
    rule "cmd/$folder" "\"cmd/(?!$folder/)" "programs share code through libraries"
  done
  rule "jepsen" '"(cmd|tests|raft/(core|log|replica|transport)|kv/(api|apply|assembly|feature|membership|config|datadir|lease|model|node|space|store|watch))/' "jepsen knows servers from outside"
}

root=$1
check_layers=$root/cmake/CheckLayers.cmake
broken=$(rules)
if [ -n "$broken" ]; then
  echo "$broken"
  exit 1
fi

# A rule that can find nothing passes as well. So each has to notice a tree where it is broken.
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
plant() { mkdir -p "$root/$(dirname "$1")" && echo "$2" >>"$root/$1"; }
plant raft/core/a.cc '#include <mutex>'
plant raft/base/a.h '  #  include "grpcpp/alarm.h"'
plant raft/core/b.h '#include "raft/replica/ports.h"'
plant raft/base/b.h '#include "raft/core/entry.h"'
plant raft/log/a.cc '#include "raft/transport/frame.h"'
plant raft/transport/a.cc '#include "kv/model/command.h"'
plant kv/store/a.h '#include "cmd/cairnd/heap.h"'
plant cmd/cairnd/a.cc '#include "tests/sim/sim_disk.h"'
plant jepsen/run/a.cc '#include "kv/store/writer.h"'
plant kv/feature/etcd/a.h '#include "kv/feature/recovery/archive/target.h"'
plant kv/apply/a.h '#include "kv/config/settings.h"'
plant kv/client/a.h '#include "kv/api/protocol/wire.h"'
plant cmd/cairnctl/a.h '#include "cmd/cairnd/heap.h"'
noticed=$(rules | grep -c -- '<-')
if [ "$noticed" -ne 13 ]; then
  echo "of 13 broken includes planted in an empty tree, $noticed were noticed:"
  rules
  exit 1
fi

# The build checks the order of kv's folders.
layers() { cmake -DROOT="$root" -DLAYERS="$1" -DUSES="${2:-}" -P "$check_layers" 2>&1 | tr -s ' \n' ' '; }
[ -z "$(layers api,client,config,store,apply,feature/recovery,feature/etcd etcd:recovery)" ] || { echo "layers in order were rejected"; exit 1; }
found=$(layers api,client,apply,config,feature/recovery,feature/etcd)
for expected in "kv/apply/a.h includes kv/config/settings.h" "kv/store/a.h is in no layer" "target.h, which is another feature"; do
  [[ $found == *"$expected"* ]] || { echo "the check of the layers missed that $expected: $found"; exit 1; }
done
