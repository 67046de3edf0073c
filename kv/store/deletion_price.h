#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string_view>

#include "kv/store/reader.h"
#include "kv/store/view.h"

// What deletions take on the disk before a compaction frees anything (docs/internals/space.md).
namespace cairn::kv {

// As Reader::PriceDeletion().
absl::StatusOr<std::uint64_t> PriceDeletion(const View& view, const DeletedKeys& keys,
                                            const ReadLimits& limits);

// Whether or not the key exists.
std::uint64_t PriceOfOneKey(std::string_view key);
// For `keys` keys that take `key_bytes` in the index.
std::uint64_t PriceOfAllKeys(std::uint64_t keys, std::uint64_t key_bytes);

}  // namespace cairn::kv
