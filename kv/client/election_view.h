#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <string>
#include <string_view>

#include "kv/client/wait.h"

namespace cairn::kv::client {

// Observes an election without campaigning. Thread-safe. The client must outlive it.
class ElectionView {
 public:
  ElectionView(Client& client, std::string_view name) : client_(client), name_(name) {}

  // Returns the leader's key and latest value. NotFound if there is no leader.
  absl::StatusOr<pb::RangeResponse> Leader(const CallOptions& options = {}) const;

  // Receives a response that holds only the leader's key. An error ends Observe().
  using OnLeader = absl::FunctionRef<absl::Status(const pb::RangeResponse& leader)>;
  // Reports the leader and its value, then every change, on this thread. Intermediate values may be skipped
  // while disconnected. Returns the error of `on_leader` or of a call, or Cancelled or DeadlineExceeded
  // according to `options`.
  absl::Status Observe(OnLeader on_leader, const WaitOptions& options = {}) const;
  // The same, but also reports each time without a leader, with the header of the read that found none.
  using OnVacancy = absl::FunctionRef<absl::Status(const pb::ResponseHeader& header)>;
  absl::Status Observe(OnLeader on_leader, OnVacancy on_vacancy, const WaitOptions& options) const;

 private:
  // Waits for the first candidate. After an empty result the caller must read again.
  absl::StatusOr<pb::RangeResponse> FirstToStand(std::int64_t from, const Wait& wait) const;
  // Reports changes until the key is deleted.
  absl::Status Follow(const std::string& key, std::int64_t from, const Wait& wait, OnLeader on_leader) const;

  Client& client_;
  const std::string name_;
};

}  // namespace cairn::kv::client
