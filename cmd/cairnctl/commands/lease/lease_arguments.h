#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// Argument parsing and etcdctl's error messages for the `lease` commands.
namespace cairn::ctl {

// Parses the only argument as a hexadecimal lease ID. Fails with `missing` unless there is exactly one.
absl::StatusOr<std::int64_t> LeaseArgument(const std::vector<std::string>& arguments,
                                           const std::string& missing);

// Returns "failed to <what> (<why>)", with the code and payloads of `why`. REQUIRES: !why.ok().
absl::Status FailedTo(std::string_view what, const absl::Status& why);

}  // namespace cairn::ctl
