#pragma once

#include <absl/container/btree_set.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "kv/lease/lease_state.h"
#include "kv/lease/lease_tail.h"
#include "raft/replica/ports.h"

namespace cairn::kv {

namespace v1 {
class LeaseCallResponse;
}

// Renews leases on the leader, for the LeasePromises of all members (ADR 8).
//
// Every renewal goes into the log, in an entry that it shares with others. Its response waits for the commit
// only while that is quick, and otherwise states the time that is certain without it (LeaseTail). The replica
// calls it within its turns, so it has no lock.
class Lessor final : public raft::LeaderService {
 public:
  // `state` must not block.
  explicit Lessor(std::function<LeaseState()> state) : state_(std::move(state)) {}

  std::vector<Call> Serve(Turn turn) override;
  [[nodiscard]] bool idle() const override {
    return waiting_.empty() && batch_.ids.empty() && uncommitted_.empty();
  }
  void Reset() override { *this = Lessor(std::move(state_)); }

 private:
  struct Waiting {
    Call call;
    LeaseId id;
    bool renews = false;
    raft::MonotonicTime arrived;
    ClusterTime time;  // At its arrival.
    bool in_batch = false;
  };
  // The renewals for the next entry.
  struct Batch {
    absl::btree_set<LeaseId> ids;
    raft::MonotonicTime began;
    bool urgent = false;
  };
  struct Appended {
    raft::Index index;
    raft::MonotonicTime began;  // Of its batch.
  };

  void Accept(Call call, const Turn& turn, const LeaseTable& leases, std::vector<Call>& responses);
  void RespondToWaiting(const Turn& turn, const LeaseTable& leases, std::vector<Call>& responses);
  [[nodiscard]] v1::LeaseCallResponse Decide(const Waiting& waiting, raft::Index commit,
                                             const LeaseTable& leases) const;
  [[nodiscard]] bool IsLogSlow(raft::MonotonicTime now) const;
  [[nodiscard]] bool IsBatchDue(raft::MonotonicTime now) const;
  void AppendBatch(const Turn& turn);

  std::function<LeaseState()> state_;
  LeaseTail tail_;
  std::vector<Waiting> waiting_;                    // The replica bounds the calls.
  std::pair<raft::Index, raft::Index> decided_at_;  // The commit and applied index of the last turn.
  Batch batch_;                                     // Bounded by the number of leases.
  std::deque<Appended> uncommitted_;
  std::uint64_t last_delay_ms_ = 0;  // Of the last renewal that committed.
  raft::MonotonicTime appended_at_;
  std::size_t appended_size_ = 0;  // The leases in the last entry.
};

}  // namespace cairn::kv
