#pragma once

#include <google/protobuf/repeated_field.h>

#include <cstdint>

#include "kv/apply/request.h"

namespace cairn::kv {

// Removes the sessions in `ids` whose deadline has passed, up to a budget of cached bytes. The entry must not
// be split into batches afterwards.
void ExpireSessions(ApplyContext& context, const google::protobuf::RepeatedField<std::int64_t>& ids);

}  // namespace cairn::kv
