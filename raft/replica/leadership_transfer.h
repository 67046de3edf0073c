#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "raft/base/types.h"
#include "raft/core/core.h"

namespace cairn::raft {

// Transfers leadership on request, at shutdown, or when the disk stalls. Not thread-safe; owned by Replica.
//
// A leader whose fdatasync hangs keeps sending heartbeats and commits through its followers. But it can
// persist neither entries nor a vote, so one more failure can stop the cluster. After a timeout it therefore
// transfers leadership, and steps down if that fails. It does not campaign until the disk recovers.
//
// That helps only if the others' disks work. If they hang too, no successor could be elected, while the
// leader still serves reads and renews leases. So it appends a probe entry once its write is late, and hands
// over only if followers sync that.
class LeadershipTransfer {
 public:
  // `core` must outlive it. `no_op` is the command of a probe entry.
  LeadershipTransfer(Core& core, std::uint64_t election_ticks, Payload no_op)
      : core_(core), election_ticks_(election_ticks), no_op_(std::move(no_op)) {}

  // The recently active voter with the highest match index, excluding any that lost acknowledged entries.
  [[nodiscard]] std::optional<NodeId> BestFollower() const;

  // Starts a transfer to `to`, or to BestFollower() if empty, and returns the target. A transfer to this
  // member is a no-op. FailedPrecondition: not the leader, or no eligible follower. Other errors are those of
  // Core::TransferLeadership().
  [[nodiscard]] absl::StatusOr<NodeId> TransferTo(std::optional<NodeId> to);

  // How long a transfer and the election that follows may take. Both need syncs, so slow disks get longer.
  [[nodiscard]] std::uint64_t duration_ticks() const;
  // Call once per tick with the end of the log.
  void TimeCommit(Index last, std::uint64_t tick);

  // Starts a transfer for shutdown, if this member leads and a follower is eligible.
  void BeginStop(std::uint64_t tick);
  // Whether a stopping leader should keep waiting for its transfer.
  [[nodiscard]] bool transferring(std::uint64_t tick) const;

  // Call once per tick with LogQueue::waits_since().
  void CheckDisk(std::optional<std::uint64_t> waits_since, std::uint64_t tick);
  [[nodiscard]] bool disk_stalled() const { return stalled_; }

 private:
  void Probe();
  [[nodiscard]] bool IsOutrun() const;
  void HandOver(std::uint64_t tick);

  Core& core_;
  const std::uint64_t election_ticks_;
  const Payload no_op_;
  std::uint64_t stop_waits_until_ = 0;  // Deadline of the shutdown transfer, in ticks.
  std::uint64_t commit_ticks_ = 0;      // What the last timed entry needed to commit, or the next one so far.
  Index timed_;
  Index last_;  // At the previous tick.
  std::uint64_t timed_since_ = 0;
  bool stalled_ = false;
  std::optional<Index> probe_;  // The first entry after the present write became late.
  Index last_no_op_;
  std::optional<std::uint64_t> resign_at_;  // The tick at which a stalled leader's transfer has failed.
};

}  // namespace cairn::raft
