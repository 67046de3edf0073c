#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <deque>
#include <tuple>
#include <utility>
#include <vector>

#include "kv/lease/lease_state.h"
#include "kv/lease/lease_tail.h"
#include "raft/replica/ports.h"

namespace cairn::kv {

namespace v1 {
class LeaseCallResponse;
}

// Responds to the LeasePromises of all members, for one term of a leader (docs/internals/leases.md).
//
// A renewal that the slack covers gets its response at once, and is logged with others a moment later. Any
// other waits for its commit while that is quick, and then gets the time that is certain without it. Not
// thread-safe.
class Renewals {
 public:
  using Call = raft::LeaderService::Call;
  using Turn = raft::LeaderService::Turn;

  explicit Renewals(ClusterTime elected) : elected_(elected) {}

  // Takes the turn's calls, and returns the calls that have their response.
  std::vector<Call> Respond(Turn& turn, const LeaseState& state);
  // Whether the table's entry for the lease may be outdated. REQUIRES: Respond() ran in this turn.
  [[nodiscard]] bool Awaits(LeaseId id) const { return unlogged_.contains(id) || tail_.Names(id); }
  void Append(const Turn& turn);

  [[nodiscard]] bool idle() const { return waiting_.empty() && unlogged_.empty() && uncommitted_.empty(); }

 private:
  struct Request {
    Call call;
    LeaseId id;
    bool renews = false;
    raft::MonotonicTime began;
    ClusterTime time;  // At `began`.
  };

  [[nodiscard]] v1::LeaseCallResponse Decide(const Request& request, const Turn& turn,
                                             const LeaseTable& leases) const;
  [[nodiscard]] bool ShouldWait(const Request& request, const v1::LeaseCallResponse& response,
                                raft::MonotonicTime now) const;

  ClusterTime elected_;
  LeaseTail tail_;
  std::vector<Request> waiting_;  // The replica bounds the calls.
  std::tuple<raft::Index, raft::Index, std::uint64_t>
      decided_at_;                                  // The indexes and time of their last check.
  absl::btree_map<LeaseId, ClusterTime> unlogged_;  // The time of each lease's last renewal.
  bool is_awaited_ = false;                         // A call waits for one of those.
  std::deque<std::pair<raft::Index, raft::MonotonicTime>>
      uncommitted_;  // Entries, and when they were appended.
  raft::MonotonicTime next_entry_at_;
  struct {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
  } series_;                     // When calls have waited.
  std::uint64_t commit_ms_ = 0;  // What the last entry needed, or the next one so far.
};

}  // namespace cairn::kv
