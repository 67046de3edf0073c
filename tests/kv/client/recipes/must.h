#pragma once

#include <absl/status/statusor.h>

#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::client::recipes {

inline void Must(const absl::Status& status) { CAIRN_ASSERT(status.ok(), "{}", status.ToString()); }

template <typename T>
T Must(absl::StatusOr<T> result) {
  Must(result.status());
  return *std::move(result);
}

}  // namespace cairn::kv::client::recipes
