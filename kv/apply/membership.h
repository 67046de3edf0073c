#pragma once

#include <absl/status/statusor.h>

#include <string_view>

#include "kv/model/member.h"

namespace cairn::kv {

// Returns the members after a membership entry. Attributes come from the entry's context (an encoded
// cairn.kv.v1.MemberDirectory, ignored if malformed), else from `before`. Members that have left the
// configuration are recorded as removed.
absl::StatusOr<Members> MembersAfter(const Members& before, std::string_view payload);

}  // namespace cairn::kv
