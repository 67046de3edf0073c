#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/client/guarded_write.h"

// The keys and operations of the recipes' transactions, and of those that a caller passes to them.

namespace cairn::kv::client::recipes {

using client::DeleteOp;
using client::GetOp;
using client::GetPrefixOp;
using client::GuardedWrite;
using client::ModifiedAt;
using client::PutOp;
using client::ReadSet;
using client::RetryConflicts;
using client::TryWrite;

// Escapes '/' and '%', so that no name's keys lie below another name's.
std::string EscapeName(std::string_view name);
// `prefix` and a zero-padded number, so that keys sort by number.
std::string NumberedKey(std::string_view prefix, std::int64_t number);

}  // namespace cairn::kv::client::recipes
