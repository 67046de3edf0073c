#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "kv/model/alarm.h"
#include "kv/store/options.h"
#include "raft/base/types.h"

namespace cairn::kv {

// Decides whether the bytes of a request fit on the cluster's disks, before it is proposed
// (docs/internals/space.md). It holds the last measurement of this member's disk, the other members' reports,
// and the claims of the requests that those figures lack so far. Thread-safe.
class SpaceAccount {
 public:
  static constexpr std::uint64_t kUnlimited = UINT64_MAX;

  struct Measurement {
    std::uint64_t spendable = kUnlimited;  // What further entries may take in the store.
    std::uint64_t log_bytes = kUnlimited;  // The same in the log.
    bool low = false;
    std::uint64_t store_bytes = 0;   // With what applied entries have yet to write.
    std::uint64_t price_of_all = 0;  // As in Reader::Sizes.
    std::vector<raft::NodeId> voters = {};
    bool awaits_snapshot = false;  // It needs one, and has rejected it for lack of space.
  };

  // The bytes of one request. They count until the claim is destroyed and the disk has been measured again.
  class Claim {
   public:
    Claim() = default;
    Claim(Claim&& other) noexcept { *this = std::move(other); }
    Claim& operator=(Claim&& other) noexcept;
    ~Claim() {
      if (account_ != nullptr) account_->Release(*this);
    }

   private:
    friend SpaceAccount;

    SpaceAccount* account_ = nullptr;
    std::uint64_t puts_ = 0;
    std::uint64_t deletions_ = 0;
    std::uint64_t awaited_report_ = 0;
    std::uint64_t member_total_ = 0;  // This claim's deletions and the member's earlier ones.
  };
  // Whether a claim may be so large that the other members have to learn of it first.
  enum class Report : std::uint8_t { kNever, kIfNeeded };
  enum class Confirmation : std::uint8_t { kConfirmed, kPending, kWithdrawn };

  explicit SpaceAccount(raft::NodeId self) : self_(self) {}

  // Call a few times a second.
  void Step(Measurement measurement);
  // The report that this member should propose now, if any. The replicated state has `listed_as_low`.
  [[nodiscard]] std::optional<DiskReport> DueReport(bool listed_as_low) const;
  // For each applied report, also this member's own.
  void OnReport(const DiskReport& report);

  // What the applier must leave on the disk, given the applied state.
  [[nodiscard]] Room::Kept KeptByApplier(bool listed_as_low, bool majority_is_low) const;

  // The most that one deletion may take. kUnlimited if all keys together could be deleted.
  [[nodiscard]] std::uint64_t deletion_budget() const { return deletion_budget_.load(); }

  // Each returns false if the request has to wait for other claims to end.
  [[nodiscard]] bool TryClaimPuts(std::uint64_t bytes, Claim& claim);
  [[nodiscard]] bool TryClaimDeletions(std::uint64_t bytes, Report report, Claim& claim);
  // Whether the deletions of `claim` may be proposed. After kWithdrawn they have to be claimed again.
  [[nodiscard]] Confirmation Confirm(Claim& claim);

 private:
  struct Reported {
    DiskReport report;
    std::uint64_t step = 0;
  };

  void Release(const Claim& claim);
  void UpdateLimits() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] std::uint64_t ClusterSpendable() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  [[nodiscard]] std::uint64_t ClaimedByOthers() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  [[nodiscard]] std::uint64_t ShareOf(std::uint64_t bytes) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  [[nodiscard]] bool IsTight(std::uint64_t spendable) const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  const raft::NodeId self_;
  std::atomic<std::uint64_t> deletion_budget_{kUnlimited};
  std::atomic<std::uint64_t> put_limit_{kUnlimited};
  alignas(64) std::atomic<std::uint64_t> puts_{0};
  std::atomic<std::uint64_t> ended_puts_{0};  // Of `puts_`.
  mutable absl::Mutex mu_;
  Measurement own_ ABSL_GUARDED_BY(mu_);
  bool is_left_out_ ABSL_GUARDED_BY(mu_) =
      false;  // Deletions are admitted that this member lacks the space for.
  std::uint64_t steps_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<raft::NodeId, Reported> reports_ ABSL_GUARDED_BY(mu_);
  std::uint64_t deletions_ ABSL_GUARDED_BY(mu_) = 0;
  // Of `deletions_`, by step. They count a little longer than puts, until the others have reported too.
  std::array<std::uint64_t, 4> ended_deletions_ ABSL_GUARDED_BY(mu_) = {};
  std::uint64_t own_reports_ ABSL_GUARDED_BY(mu_) = 0;
  std::uint64_t awaited_report_ ABSL_GUARDED_BY(mu_) = 0;
  std::uint64_t claimed_before_own_report_ ABSL_GUARDED_BY(mu_) = 0;  // By others.
};

}  // namespace cairn::kv
