#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>
#include <string_view>

#include "cmd/cairnctl/cli/session.h"
#include "kv/client/session.h"

// What `lock` and `elect` have in common: they hold a key for as long as a session lives.
namespace cairn::ctl {

// With a lease of `ttl` seconds; 60 if that is not positive, as etcdctl has it.
absl::StatusOr<std::unique_ptr<kv::client::Session>> OpenSession(Session& session, std::int64_t ttl);

// The key as the cluster has it now; maybe none.
absl::StatusOr<pb::RangeResponse> ReadKey(Session& session, const std::string& key);

// Another message, and all else that `status` knows. REQUIRES: !status.ok().
absl::Status Reworded(const absl::Status& status, std::string_view message);

// What a wait ended with, as etcdctl says it. REQUIRES: !status.ok().
absl::Status InGoWords(const absl::Status& status);

}  // namespace cairn::ctl
