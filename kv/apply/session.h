#pragma once

#include <google/protobuf/repeated_field.h>

#include <cstdint>

#include "kv/apply/request.h"

namespace cairn::kv {

// Removes the sessions in `ids` whose deadline has passed, up to a budget of cached bytes. The entry must not
// be split into batches afterwards.
void ExpireSessions(ApplyContext& context, const google::protobuf::RepeatedField<std::int64_t>& ids);

// Only the applier knows whether a request in a session is a retry of one that took effect. So a member
// proposes this transaction under the sequence number of a request that does not fit on the disks. It changes
// nothing. Unless the session has an earlier result, it and every retry fail with errors::NoSpace().
inline constexpr std::string_view kPlaceholderTxn = "\xff";  // It cannot be decoded, in any release.

}  // namespace cairn::kv
