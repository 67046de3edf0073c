#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/model/range.h"
#include "kv/model/revision.h"
#include "raft/base/payload.h"

namespace cairn::kv {

// One change of a key. `record` is an encoded mvccpb.KeyValue, built once at apply time and shared by the
// write batch, the event ring and all watchers. For a deletion it has only key and mod_revision.
struct Event {
  RevisionId id;
  bool deletion = false;
  Payload record;
  std::string_view key;                // Points into `record`.
  std::optional<RevisionId> previous;  // The replaced version; nullopt if the key was created.
};

// All changes of one revision, in execution order. Immutable once published.
//
// If the revision is too large to keep in memory, `complete` is false and `events` is empty; consumers must
// read the history.
struct RevisionEvents {
  Revision revision;
  absl::InlinedVector<Event, 1> events;
  bool complete = true;
  // If not complete: a range that covers all changed keys, or nullopt if unknown.
  std::optional<KeyRange> within = {};
};

}  // namespace cairn::kv
