#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// What the `lease` commands have in common: their arguments, and etcdctl's words for what is wrong.
namespace cairn::ctl {

// The lease that the only argument names, in hexadecimal; `missing` is said if there is not exactly one.
absl::StatusOr<std::int64_t> LeaseArgument(const std::vector<std::string>& arguments,
                                           const std::string& missing);

// "failed to <what> (<why>)", with all else that `why` knows. REQUIRES: !why.ok().
absl::Status FailedTo(std::string_view what, const absl::Status& why);

}  // namespace cairn::ctl
