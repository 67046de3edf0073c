#include "kv/feature/etcd/takeover/renewal_check.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/feature/etcd/takeover/lease_mirror.h"
#include "kv/model/ctl_command.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"

namespace cairn::kv::etcd::takeover {
namespace {

// The wait for a lease to be given up or renewed through cairn. It suffices for a TTL of 60 s.
constexpr absl::Duration kMaxWait = absl::Seconds(45);
// A renewal through cairn reaches etcd a moment before it is applied here.
constexpr absl::Duration kConfirmationTime = absl::Seconds(2);
// etcd reports whole seconds.
constexpr absl::Duration kDeadlineSlack = absl::Seconds(1);
// etcd's new leader gives each lease its TTL and an election timeout, and more where many would end together.
constexpr absl::Duration kElectionExtension = absl::Seconds(10);
constexpr std::size_t kSpreadLeasesPerSecond = 750;

// Clients renew after a third or a half of the TTL, so a lease that is older has lost its client.
absl::Duration TimeUntilAbandoned(std::int64_t ttl_seconds) { return absl::Seconds(ttl_seconds * 2 / 3 + 2); }

}  // namespace

void RenewalCheck::OnTerm(std::uint64_t term) {
  const bool has_leases = local_.state().phase > FollowPhase::kLoading;
  const absl::MutexLock lock(&mu_);
  // At the first call, an election may have taken place while this member was down.
  if (term_ ? term > *term_ : has_leases) elected_ = MonotonicNow();
  term_ = std::max(term, term_.value_or(0));
}

MonotonicTime RenewalCheck::EndOfLastElection() {
  const std::size_t leases = local_.database().leases().leases->size();
  const absl::MutexLock lock(&mu_);
  return elected_ + kElectionExtension + absl::Seconds(leases / kSpreadLeasesPerSecond);
}

absl::StatusOr<std::vector<RenewalCheck::Renewal>> RenewalCheck::FindDirectRenewals(
    const std::vector<LeaseId>& leases, std::uint64_t version) {
  // Cluster time is known only as of the last entry, which may be seconds old.
  CAIRN_RETURN_IF_ERROR(local_.Propose(CommandKind::kLeaseRenew, ""));
  const LeaseState state = local_.database().leases();
  const MonotonicTime origin = MonotonicNow() - absl::Milliseconds(state.time.value());
  absl::Mutex mu;
  std::vector<Renewal> direct;
  const auto examine = [&](std::size_t i) -> absl::Status {
    CAIRN_RETURN_IF_ERROR(local_.CheckLeads(version));
    const MonotonicTime asked = MonotonicNow();
    CAIRN_ASSIGN_OR_RETURN(const auto there, ReadTimeToLive(source_, leases[i].value()));
    const std::optional<GrantedLease> here = state.leases->Find(leases[i]);
    if (!here || here->ttl_seconds != there.grantedttl()) return absl::OkStatus();
    const MonotonicTime deadline = origin + absl::Milliseconds(here->deadline.value());
    const absl::Duration age = absl::Seconds(here->ttl_seconds) - absl::Seconds(there.ttl());
    const bool abandoned = there.ttl() <= 0 || age >= TimeUntilAbandoned(here->ttl_seconds);
    if (abandoned || asked + absl::Seconds(there.ttl()) <= deadline + kDeadlineSlack) return absl::OkStatus();
    const absl::MutexLock lock(&mu);
    direct.push_back({.lease = leases[i], .ttl_seconds = here->ttl_seconds, .time = asked - age});
    return absl::OkStatus();
  };
  CAIRN_RETURN_IF_ERROR(CallConcurrently(leases.size(), examine));
  // Read last, so that it shows any election that the leases did.
  CAIRN_ASSIGN_OR_RETURN(const pb::ResponseHeader header, source_.Header());
  OnTerm(header.raft_term());
  const MonotonicTime election = EndOfLastElection();
  std::erase_if(direct, [&](const Renewal& each) { return each.time <= election; });
  return direct;
}

absl::Status RenewalCheck::Run(std::uint64_t version) {
  const MonotonicTime began = MonotonicNow();
  // Whether waiting is of no use: the client goes on, or it would take too long to tell.
  const auto stays = [began](const Renewal& each) {
    return each.time > began || each.time + TimeUntilAbandoned(each.ttl_seconds) > began + kMaxWait;
  };
  MonotonicTime suspected_since = MonotonicTime::Never();
  for (std::vector<LeaseId> leases = local_.database().reader().Leases(); !leases.empty();) {
    CAIRN_ASSIGN_OR_RETURN(const std::vector<Renewal> direct, FindDirectRenewals(leases, version));
    if (direct.empty()) break;
    const auto found = std::ranges::find_if(direct, stays);
    const MonotonicTime now = MonotonicNow();
    suspected_since = found == direct.end() ? MonotonicTime::Never() : std::min(suspected_since, now);
    if (now >= suspected_since + kConfirmationTime) {
      return absl::FailedPreconditionError(fmt::format(
          "a client still renews its lease at etcd, and would keep its locks there: lease {:x} was renewed "
          "there {} s ago and has a TTL of {} s (such leases: {}). `{}` lists its keys. Move that client to "
          "cairn. If it has moved or stopped, renew the lease once through cairn, or revoke it",
          found->lease.value(), absl::ToInt64Seconds(now - found->time), found->ttl_seconds, direct.size(),
          CtlCommand(*local_.database().members(),
                     fmt::format("lease timetolive --keys -- {:x}", found->lease.value()))));
    }
    leases.clear();
    for (const Renewal& each : direct) leases.push_back(each.lease);
    if (!local_.Sleep(absl::Milliseconds(250))) return errors::Stopped();
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv::etcd::takeover
