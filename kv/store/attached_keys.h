#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/store/reader.h"
#include "kv/store/view.h"

namespace cairn::kv {

// The keys that are attached to the lease as of the view's revision, in order. ResourceExhausted when they
// exceed `limits.max_bytes`, errors::TooMuchForNow() when nobody waits for them any more.
absl::StatusOr<std::vector<std::string>> AttachedKeys(const View& view, LeaseId id, const ReadLimits& limits);

// The smallest key at or above `from` that is attached to the lease in what has been written to `kv`.
absl::StatusOr<std::optional<std::string>> FirstAttachedKey(OrderedKv& kv, LeaseId id, std::string_view from);

}  // namespace cairn::kv
