#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>
#include <string_view>

#include "cmd/cairnctl/cli/command_context.h"
#include "kv/client/session.h"

// Helpers for `lock` and `elect`, which hold a key for the lifetime of a lease.
namespace cairn::ctl {

// Grants a lease of `ttl` seconds and keeps it alive. As in etcdctl, a non-positive `ttl` means 60.
absl::StatusOr<std::unique_ptr<kv::client::Session>> OpenSession(CommandContext& context, std::int64_t ttl);

absl::StatusOr<pb::RangeResponse> ReadKey(CommandContext& context, const std::string& key);

// Replaces the message, and keeps the code and payloads. REQUIRES: !status.ok().
absl::Status WithMessage(const absl::Status& status, std::string_view message);

// Gives a cancellation etcdctl's message. REQUIRES: !status.ok().
absl::Status WithEtcdctlMessage(const absl::Status& status);

}  // namespace cairn::ctl
