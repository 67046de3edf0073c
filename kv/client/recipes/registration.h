#pragma once

#include <absl/synchronization/mutex.h>

#include <string>
#include <thread>

#include "kv/client/recipes/reopening_session.h"

namespace cairn::kv::client::recipes {

// Keeps an instance registered: its thread writes the key again when the lease is lost or the key deleted.
// Made by Registry::Register(). Destruction joins the thread and leaves the lease to expire.
class Registration {
 public:
  // Removes the key, unless another process has registered the same ID since. After an error, repeat it or
  // let the lease expire. One caller at a time.
  absl::Status Deregister();
  // The result of the latest attempt to stay registered; Cancelled after Deregister(). Thread-safe.
  absl::Status status() const;

 private:
  friend class Registry;

  Registration(Client& client, std::string key, std::string value, const SessionOptions& options);
  absl::Status Start();
  absl::StatusOr<Session*> EnsureKey();
  absl::Status Maintain(const std::stop_token& stop);
  void SetStatus(absl::Status status);

  Client& client_;
  const std::string key_;
  const std::string value_;
  const SessionOptions options_;
  ReopeningSession session_;
  std::int64_t written_lease_ = 0;
  std::int64_t seen_revision_ = 0;  // The key existed at this revision.
  mutable absl::Mutex mu_;
  absl::Status status_ ABSL_GUARDED_BY(mu_);
  std::jthread thread_;  // Last: it uses the other members.
};

}  // namespace cairn::kv::client::recipes
