#include "kv/apply/divergence_detector.h"

#include <fmt/format.h>

#include <algorithm>

#include "raft/core/quorum.h"

namespace cairn::kv {

bool DivergenceDetector::Round::HasMismatch() const {
  if (reported.empty()) return false;
  const std::uint64_t first = own.digest.value_or(reported.begin()->second.digest);
  return std::ranges::any_of(reported, [first](const auto& report) { return report.second.digest != first; });
}

bool DivergenceDetector::Round::HasUnconfirmedCopy() const {
  return std::ranges::any_of(reported, [](const auto& report) { return report.second.unconfirmed_copy; });
}

// A copy repeats the faults of its source, so a diverged leader could create its own majority by sending
// snapshots. An unconfirmed copy therefore counts only if all voters agree, and none can be outvoted.
std::optional<std::uint64_t> DivergenceDetector::Round::MajorityDigest(
    const raft::MemberConfig& config) const {
  for (const auto& report : reported) {
    const std::uint64_t digest = report.second.digest;
    const auto has_digest = [this, digest](raft::NodeId member) {
      const auto found = reported.find(member);
      return found != reported.end() && found->second.digest == digest;
    };
    const bool unanimous = std::ranges::all_of(
        config.All(), [&](raft::NodeId member) { return !config.IsVoter(member) || has_digest(member); });
    const auto agrees = [&](raft::NodeId voter) {
      return has_digest(voter) && (unanimous || !reported.at(voter).unconfirmed_copy);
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
bool DivergenceDetector::OnReport(const DigestReport& report, const OwnState& own,
                                  const raft::MemberConfig& config) {
  if (!config.Contains(report.member)) return false;
  absl::MutexLock lock(&mu_);
  Round& round = rounds_[report.index];
  round.reported[report.member] = report;
  round.own = own;
  const std::optional<std::uint64_t> majority = round.MajorityDigest(config);
  if (majority) {
    round.decided = true;
    if (own.digest && *own.digest != *majority && !minority_) {
      minority_ = fmt::format(
          "after entry {} the state of this member has the digest {:016x}, and that of a majority {:016x}",
          report.index, *own.digest, *majority);
    }
  }
  if (rounds_.size() > kMaxRounds) rounds_.erase(rounds_.begin());
  return majority && own.digest == majority;
}

// The operator ends a tie by removing the wrong members. Their reports would raise the alarm again.
void DivergenceDetector::OnMembership(const raft::MemberConfig& config) {
  absl::MutexLock lock(&mu_);
  for (auto& [index, round] : rounds_)
    std::erase_if(round.reported, [&](const auto& each) { return !config.Contains(each.first); });
}

DivergenceDetector::Findings DivergenceDetector::findings() const {
  absl::MutexLock lock(&mu_);
  Findings findings;
  if (minority_) {
    findings.minority = minority_;
    return findings;
  }
  for (const auto& [index, round] : rounds_) {
    if (round.decided || (!round.HasMismatch() && !round.HasUnconfirmedCopy())) continue;
    findings.undecided = findings.undecided || round.HasMismatch();
    if (round.own.digest && !round.reported.contains(self_) && !findings.to_report) {
      findings.to_report = DigestReport{.member = self_,
                                        .index = index,
                                        .digest = *round.own.digest,
                                        .unconfirmed_copy = round.own.unconfirmed_copy};
    }
  }
  return findings;
}

}  // namespace cairn::kv
