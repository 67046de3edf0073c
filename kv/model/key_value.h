#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/model/range.h"
#include "kv/model/revision.h"
#include "raft/base/payload.h"

namespace cairn::kv {

// A non-owning view of one version of a key.
struct KeyValueView {
  std::string_view key;
  std::string_view value;
  Revision create{};
  Revision mod{};
  std::int64_t version = 0;
  LeaseId lease{};

  friend bool operator==(const KeyValueView&, const KeyValueView&) = default;
};

// Appends an encoded mvccpb.KeyValue, identical to protobuf's output.
void AppendKeyValue(std::string& out, const KeyValueView& kv);
std::size_t KeyValueSize(const KeyValueView& kv);
// The size of the value in a record of `record_bytes` whose other fields are those of `without_value`.
std::size_t ValueSizeIn(std::size_t record_bytes, const KeyValueView& without_value);

// Returns views into `bytes`, or nullopt if they are malformed. Skips unknown fields.
std::optional<KeyValueView> DecodeKeyValue(std::string_view bytes);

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
