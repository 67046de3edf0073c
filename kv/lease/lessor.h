#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "kv/lease/expiry.h"
#include "kv/lease/lease_clock.h"
#include "kv/lease/renewals.h"
#include "kv/model/stamp.h"
#include "raft/replica/ports.h"

namespace cairn::kv {

// None of the functions may block.
struct LessorOptions {
  std::function<LeaseState()> state;
  std::function<bool()> is_intact = [] { return true; };  // A corrupt member expires nothing.
  // The maximum number of leases, and of sessions, per expiry entry. Other requests run between entries.
  std::size_t leases_per_entry = 256;
  WallClock wall_clock = NoWallClock;  // For the times of revisions.
  // Claims the disk space for deleting a lease's keys, until the pointer is released. With nullopt the lease
  // has to wait.
  using SpaceClaim = std::optional<std::shared_ptr<void>>;
  std::function<SpaceClaim(LeaseId)> claim_space = [](LeaseId /*id*/) { return nullptr; };
};

// Keeps the leases and sessions on the leader (docs/internals/leases.md). It alone renews and expires, within
// the replica's turns, so no expiry can contradict a promise or reach the log of another leader.
class Lessor final : public raft::LeaderService {
 public:
  explicit Lessor(LessorOptions options) : options_(std::move(options)) {}

  Outcome Serve(Turn turn) override;
  [[nodiscard]] bool idle() const override {
    return !term_ || (term_->renewals.idle() && !term_->has_overdue);
  }
  void Reset() override { term_.reset(); }

 private:
  struct Term {
    explicit Term(const Turn& first) : clock(first), renewals(clock.elected()) {}

    LeaseClock clock;
    Renewals renewals;
    ExpiryQueue queue;
    std::weak_ptr<const LeaseTable> queued_from;
    bool has_overdue = false;
    raft::Index expiry;  // The last such entry.
  };

  // Appends an entry if anything is due by `time`, or if `records_time`.
  void Expire(const Turn& turn, const LeaseState& state, ClusterTime time, bool records_time);

  const LessorOptions options_;
  std::optional<Term> term_;
};

}  // namespace cairn::kv
