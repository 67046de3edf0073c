#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "raft/base/types.h"
#include "raft/core/member_config.h"

namespace cairn::kv {

// A member's state digest after applying entry `index`.
struct DigestReport {
  raft::NodeId member;
  raft::Index index;
  std::uint64_t digest = 0;
  bool unconfirmed_copy = false;  // See StoreDirectory::is_unconfirmed_copy().

  friend bool operator==(const DigestReport&, const DigestReport&) = default;
};

// Detects whether this member's state has diverged. The digest that a majority of voters reports for an index
// is taken as correct.
//
// The leader and unconfirmed copies report their digests periodically. All members report after a mismatch or
// a copy's report. Reports are log entries, so all members see them in the same order. Thread-safe.
class DivergenceDetector {
 public:
  explicit DivergenceDetector(raft::NodeId self) : self_(self) {}

  // This member's state at the index of a report.
  struct OwnState {
    std::optional<std::uint64_t> digest = {};  // If it is still known.
    bool unconfirmed_copy = false;
  };
  // Records an applied report. Returns whether a majority has confirmed `own`.
  bool OnReport(const DigestReport& report, const OwnState& own, const raft::MemberConfig& config);
  void OnMembership(const raft::MemberConfig& config);  // Drops the reports of former members.

  struct Findings {
    // Describes the mismatch if this member differs from the majority. The other fields are then unset.
    std::optional<std::string> minority;
    // Set if digests differ or a copy awaits its confirmation, and this member has not reported its own.
    std::optional<DigestReport> to_report;
    // Digests differ and none has a majority. Missing reports may still decide.
    bool undecided = false;
  };
  [[nodiscard]] Findings findings() const;

 private:
  struct Round {
    std::map<raft::NodeId, DigestReport> reported;
    OwnState own;
    bool decided = false;

    [[nodiscard]] bool HasMismatch() const;
    [[nodiscard]] bool HasUnconfirmedCopy() const;
    [[nodiscard]] std::optional<std::uint64_t> MajorityDigest(const raft::MemberConfig& config) const;
  };

  // Older rounds are dropped; divergence shows again in the next.
  static constexpr std::size_t kMaxRounds = 16;

  const raft::NodeId self_;
  mutable absl::Mutex mu_;
  std::map<raft::Index, Round> rounds_ ABSL_GUARDED_BY(mu_);
  std::optional<std::string> minority_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv
