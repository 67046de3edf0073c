#include "jepsen/checker/lease.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {
namespace {

using LeaseCall = LeaseOperation::Kind;

std::string Name(const LeaseOperation& operation) {
  std::string_view what;
  switch (operation.kind) {
    case LeaseCall::kGrant:
      what = "granted";
      break;
    case LeaseCall::kRenew:
      what = operation.alive ? "renewed" : "not found by a renewal";
      break;
    case LeaseCall::kRevoke:
      what = "revoked";
      break;
    case LeaseCall::kAttach:
      what = operation.alive ? "given a key" : "not found by a put";
      break;
    case LeaseCall::kRead:
      what = operation.alive ? "there" : "gone";
      break;
  }
  return fmt::format("{} ({})", what, Describe(operation.call));
}

// Checks the operations on one lease.
class LeaseChecker {
 public:
  LeaseChecker(std::span<const LeaseOperation* const> operations, const LeaseRules& rules, Analysis& analysis)
      : rules_(rules), analysis_(analysis) {
    for (const LeaseOperation* operation : operations) Classify(*operation);
    std::sort(extended_.begin(), extended_.end(),
              [](const auto* a, const auto* b) { return a->call.start < b->call.start; });
  }

  void Check() {
    for (const LeaseOperation* gone : gone_) {
      if (IsEvidence(*gone)) CheckEarly(*gone);
    }
    CheckAliveAgain();
    for (const LeaseOperation* alive : alive_) CheckLate(*alive);
  }

 private:
  void Classify(const LeaseOperation& operation) {
    const Call& call = operation.call;
    if (operation.kind == LeaseCall::kRevoke && call.outcome != CallOutcome::kFail) {
      first_revoke_ = std::min(first_revoke_, call.start);
      if (call.ok()) gone_.push_back(&operation);
      return;
    }
    if (!call.ok()) {
      // The renewal may still take effect, so the expiry has no upper bound.
      if (operation.kind == LeaseCall::kRenew && call.outcome == CallOutcome::kUnknown)
        may_be_renewed_ = true;
      return;
    }
    (operation.alive ? alive_ : gone_).push_back(&operation);
    if (!operation.alive) return;
    if (operation.kind == LeaseCall::kGrant || operation.kind == LeaseCall::kRenew) {
      extended_.push_back(&operation);
      granted_ttl_ = std::max({granted_ttl_, operation.ttl, operation.asked_ttl});
    }
    if (operation.kind == LeaseCall::kAttach) attached_.try_emplace(operation.key, call.end);
  }

  // A missing key proves an expiry only if the key was attached earlier.
  bool IsEvidence(const LeaseOperation& gone) const {
    if (gone.kind != LeaseCall::kRead || gone.key.empty()) return true;
    const auto attached = attached_.find(gone.key);
    return attached != attached_.end() && attached->second < gone.call.start;
  }

  void Add(std::string rule, const LeaseOperation& first, const LeaseOperation& second,
           std::string_view why) {
    analysis_.Add(
        {.rule = std::move(rule),
         .reason = fmt::format("lease {:x} was {}, and {}: {}", first.lease, Name(first), Name(second), why),
         .operations = {first.call.operation, second.call.operation}});
  }

  void CheckEarly(const LeaseOperation& gone) {
    if (first_revoke_ <= gone.call.end) return;
    for (auto at = extended_.rbegin(); at != extended_.rend(); ++at) {
      const LeaseOperation& extended = **at;
      if (extended.call.start <= gone.call.end && ReportBrokenPromise(extended, gone)) return;
    }
  }

  // Returns whether `gone` contradicts the TTL in the response to `extended`.
  bool ReportBrokenPromise(const LeaseOperation& extended, const LeaseOperation& gone) {
    const std::int64_t gone_by = gone.call.end + gone.clock_gain_at_end - extended.clock_gain_at_start;
    if (const std::int64_t until = extended.call.start + extended.ttl; gone_by < until) {
      if (rules_.faults_lose_renewals && MayBeLost(extended, gone)) {
        analysis_.Tolerate(kFaultsLoseRenewals.description);
      } else {
        Add("expired early", extended, gone, fmt::format("its TTL lasted until {}", Seconds(until)));
      }
      return true;
    }
    const std::int64_t believed = extended.call.end + extended.ttl;
    if (!extended.prompt || gone_by >= believed - rules_.response_slack) return false;
    Add("holder outlived lease", extended, gone,
        fmt::format("the response let its holder rely on it until {}", Seconds(believed)));
    return true;
  }

  // Whether kFaultsLoseRenewals applies: the grant's TTL has passed, and the cluster was not known to be
  // healthy well before the renewal. The margin covers an old leader's proposals in flight.
  bool MayBeLost(const LeaseOperation& renewal, const LeaseOperation& gone) const {
    const LeaseOperation& grant = *extended_.front();
    if (gone.call.end < grant.call.start + grant.ttl) return false;
    return !gone.healthy_since || *gone.healthy_since > renewal.call.start - renewal.ttl;
  }

  void CheckAliveAgain() {
    const LeaseOperation* first_gone = nullptr;
    for (const LeaseOperation* gone : gone_) {
      if (IsEvidence(*gone) && (first_gone == nullptr || gone->call.end < first_gone->call.end))
        first_gone = gone;
    }
    if (first_gone == nullptr) return;
    for (const LeaseOperation* alive : alive_) {
      if (alive->call.start > first_gone->call.end) {
        Add("alive again", *first_gone, *alive, "an expired or revoked lease cannot return");
        return;
      }
    }
  }

  void CheckLate(const LeaseOperation& alive) {
    if (!alive.healthy_since || may_be_renewed_ || extended_.empty()) return;
    std::int64_t last = *alive.healthy_since;
    for (const LeaseOperation* extended : extended_) last = std::max(last, extended->call.end);
    const std::int64_t until = last + granted_ttl_ + rules_.expiry_slack;
    if (alive.call.start > until) {
      Add("never expired", *extended_.back(), alive,
          fmt::format("the cluster was healthy since {}, so it should have expired by {}",
                      Seconds(*alive.healthy_since), Seconds(until)));
    }
  }

  const LeaseRules& rules_;
  Analysis& analysis_;
  std::vector<const LeaseOperation*> extended_;  // Successful grants and renewals, by invocation time.
  std::vector<const LeaseOperation*> alive_;     // Operations that found the lease.
  std::vector<const LeaseOperation*> gone_;      // Operations that missed or revoked it.
  std::map<std::string, std::int64_t, std::less<>> attached_;  // Completion time of each key's attach.
  std::int64_t first_revoke_ = kNever;                         // The lease may end at any time after this.
  std::int64_t granted_ttl_ = 0;
  bool may_be_renewed_ = false;
};

}  // namespace

Analysis CheckLeases(std::span<const LeaseOperation> history, const LeaseRules& rules) {
  std::map<std::int64_t, std::vector<const LeaseOperation*>> leases;
  for (const LeaseOperation& operation : history) leases[operation.lease].push_back(&operation);
  Analysis analysis;
  for (const auto& [lease, operations] : leases) LeaseChecker(operations, rules, analysis).Check();
  return analysis;
}

}  // namespace cairn::jepsen
