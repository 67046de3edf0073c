// Arguments and etcdctl's error messages for `lease`, `lock` and `elect`.

#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command_context.h"
#include "kv/client/session.h"

namespace cairn::ctl {

absl::StatusOr<pb::RangeResponse> ReadKey(CommandContext& context, const std::string& key);

// Replaces the message, and keeps the code and payloads. REQUIRES: !status.ok().
absl::Status WithMessage(const absl::Status& status, std::string_view message);

// Gives a cancellation etcdctl's message. REQUIRES: !status.ok().
absl::Status WithEtcdctlMessage(const absl::Status& status);

// Parses the only argument as a hexadecimal lease ID. Fails with `missing` unless there is exactly one.
absl::StatusOr<std::int64_t> LeaseArgument(const std::vector<std::string>& arguments,
                                           const std::string& missing);

// Returns "failed to <what> (<why>)", with the code and payloads of `why`. REQUIRES: !why.ok().
absl::Status FailedTo(std::string_view what, const absl::Status& why);

}  // namespace cairn::ctl
