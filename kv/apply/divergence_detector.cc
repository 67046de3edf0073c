#include "kv/apply/divergence_detector.h"

#include <fmt/format.h>

#include <algorithm>

#include "raft/core/quorum.h"

namespace cairn::kv {

bool DivergenceDetector::Round::HasMismatch() const {
  const std::uint64_t first = reported.begin()->second;
  return (own && *own != first) ||
         std::ranges::any_of(reported, [first](const auto& report) { return report.second != first; });
}

std::optional<std::uint64_t> DivergenceDetector::Round::MajorityDigest(
    const raft::MemberConfig& config) const {
  for (const auto& report : reported) {
    const std::uint64_t digest = report.second;
    const auto agrees = [this, digest](raft::NodeId voter) {
      const auto found = reported.find(voter);
      return found != reported.end() && found->second == digest;
    };
    if (raft::QuorumAgrees(config, agrees)) return digest;
  }
  return std::nullopt;
}

// Decides whether this member's state has diverged, which leads to its quarantine. Two digests that differ do
// not show which one is wrong, and the leader's is no more reliable than another. So a member counts as
// diverged only if a quorum reports the same other digest for the same index. Otherwise one damaged member
// could take the healthy ones out of service. A member that no longer has its own digest for that index draws
// no conclusion about itself.
void DivergenceDetector::OnReport(const DigestReport& report, std::optional<std::uint64_t> own,
                                  const raft::MemberConfig& config) {
  absl::MutexLock lock(&mu_);
  Round& round = rounds_[report.index];
  round.reported[report.member] = report.digest;
  round.own = own;
  if (const std::optional<std::uint64_t> majority = round.MajorityDigest(config)) {
    round.decided = true;
    if (own && *own != *majority && !minority_) {
      minority_ = fmt::format(
          "after entry {} the state of this member has the digest {:016x}, and that of a majority {:016x}",
          report.index, *own, *majority);
    }
  }
  if (rounds_.size() > kMaxRounds) rounds_.erase(rounds_.begin());
}

DivergenceDetector::Findings DivergenceDetector::findings() const {
  absl::MutexLock lock(&mu_);
  Findings findings;
  if (minority_) {
    findings.minority = minority_;
    return findings;
  }
  for (const auto& [index, round] : rounds_) {
    if (round.decided || !round.HasMismatch()) continue;
    findings.undecided = true;
    if (round.own && !round.reported.contains(self_) && !findings.to_report) {
      findings.to_report = DigestReport{.member = self_, .index = index, .digest = *round.own};
    }
  }
  return findings;
}

}  // namespace cairn::kv
