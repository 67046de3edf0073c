#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>

#include "raft/base/types.h"
#include "raft/core/core.h"
#include "raft/replica/log_queue.h"

namespace cairn::raft {

// Transfers leadership on request, at shutdown, or when the disk stalls. Not thread-safe; owned by Replica.
//
// A leader whose fdatasync hangs keeps sending heartbeats and commits through its followers. But it can
// persist neither entries nor a vote, so one more failure can stop the cluster. After a timeout it therefore
// transfers leadership, and steps down if that fails. It does not campaign until the disk recovers.
//
// The timeout runs only while the others may be able to commit without this disk. Otherwise no successor
// could be elected, and the leader still serves reads and renews leases.
class LeadershipTransfer {
 public:
  // `core` must outlive it.
  LeadershipTransfer(Core& core, std::uint64_t election_ticks)
      : core_(core), election_ticks_(election_ticks) {}

  // The recently active voter with the highest match index, excluding any that lost acknowledged entries.
  [[nodiscard]] std::optional<NodeId> BestFollower() const;

  // Starts a transfer to `to`, or to BestFollower() if empty, and returns the target. A transfer to this
  // member is a no-op. FailedPrecondition: not the leader, or no eligible follower. Other errors are those of
  // Core::TransferLeadership().
  [[nodiscard]] absl::StatusOr<NodeId> TransferTo(std::optional<NodeId> to);

  // Starts a transfer for shutdown, if this member leads and a follower is eligible.
  void BeginStop(std::uint64_t tick);
  // Whether a stopping leader should keep waiting for its transfer.
  [[nodiscard]] bool transferring(std::uint64_t tick) const;

  // Call once per tick.
  void CheckDisk(const LogQueue& log, std::uint64_t tick);
  [[nodiscard]] bool disk_stalled() const { return stalled_; }

 private:
  [[nodiscard]] bool IsOutrun() const;
  void HandOver(std::uint64_t tick);

  Core& core_;
  const std::uint64_t election_ticks_;
  std::uint64_t stop_waits_until_ = 0;  // Deadline of the shutdown transfer, in ticks.
  bool stalled_ = false;
  std::optional<std::uint64_t> outrun_since_;  // The last tick before IsOutrun() began to hold.
  std::optional<std::uint64_t> resign_at_;     // The tick at which a stalled leader's transfer has failed.
};

}  // namespace cairn::raft
