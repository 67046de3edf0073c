// The rows of the `meta` family that only a cluster which follows etcd, or came from it, has.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/model/follow.h"

namespace cairn::kv::schema {

inline constexpr std::string_view kFollowRow = "follow";

std::string EncodeFollow(const FollowState& state);
absl::StatusOr<FollowState> DecodeFollow(std::string_view value);

// The row that holds one piece of a command until its last piece arrives.
std::string CommandPartRow(std::uint32_t number);

// The `meta` row of a store that was converted from etcd. It holds a StoreOrigin.
inline constexpr std::string_view kOriginRow = "etcd-origin";

}  // namespace cairn::kv::schema
