#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "kv/model/revision.h"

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

}  // namespace cairn::kv
