#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "cairn/usage.pb.h"

// The dead bytes of a member's store, for `du` and `doctor`.
namespace cairn::ctl {

// One line, or none if the dead bytes are negligible. `member` must be printable.
std::string DeadBytesText(std::string_view member, const v1::StoreSpace& space);
nlohmann::ordered_json StoreSpaceJson(const v1::StoreSpace& space);

}  // namespace cairn::ctl
