#pragma once

#include <memory>
#include <vector>

#include "kv/client/session.h"

namespace cairn::kv::client::recipes {

// A session that is opened on first use and replaced after its loss. Not thread-safe.
class ReopeningSession {
 public:
  ReopeningSession(Client& client, const SessionOptions& options) : client_(client), options_(options) {}

  // The session is valid until the next call of any method.
  absl::StatusOr<Session*> Get();
  // Drops the session if `error` says that its lease is gone. The keepalive would notice only later.
  void OnError(const absl::Status& error);
  // Revokes the lease, and recent ones that timed out here but may have survived in the cluster. May be
  // repeated after an error.
  absl::Status Close();

 private:
  Client& client_;
  const SessionOptions options_;
  std::unique_ptr<Session> session_;
  std::vector<std::int64_t> leases_;  // Oldest first.
};

}  // namespace cairn::kv::client::recipes
