#include "kv/space/space_account.h"

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

// With so much space no burst can fill a disk between two steps, and the pollers share no counter.
constexpr std::uint64_t kAmpleBytes = std::uint64_t{2} << 30;
constexpr std::uint64_t kMinPutLimit = 1 << 20;
// A claim below this part of a member's share never waits for a report, also while a large one is held.
constexpr std::uint64_t kShareOfASmallClaim = 256;
constexpr std::uint64_t kStepsBetweenReports = 128;
constexpr std::uint64_t kStepsUntilAReportExpires = 3 * kStepsBetweenReports;

std::uint64_t Left(std::uint64_t all, std::uint64_t taken) { return all - std::min(all, taken); }

}  // namespace

SpaceAccount::Claim& SpaceAccount::Claim::operator=(Claim&& other) noexcept {
  std::swap(account_, other.account_);
  std::swap(puts_, other.puts_);
  std::swap(deletions_, other.deletions_);
  std::swap(awaited_report_, other.awaited_report_);
  std::swap(member_total_, other.member_total_);
  return *this;
}

void SpaceAccount::Step(Measurement measurement) {
  const std::uint64_t ended_puts = ended_puts_.exchange(0);
  const std::uint64_t puts = puts_.fetch_sub(ended_puts);
  CAIRN_ASSERT(ended_puts <= puts, "{} of {} bytes of puts have ended", ended_puts, puts);
  const absl::MutexLock lock(&mu_);
  // The others may hold its report of no space, which its snapshot has skipped.
  if (own_.awaits_snapshot && !measurement.awaits_snapshot) awaited_report_ = own_reports_ + 1;
  own_ = std::move(measurement);
  const std::uint64_t ended = std::exchange(ended_deletions_[++steps_ % ended_deletions_.size()], 0);
  CAIRN_ASSERT(ended <= deletions_, "{} of {} claimed bytes have ended", ended, deletions_);
  deletions_ -= ended;
  std::erase_if(reports_, [now = steps_](const auto& each) {
    return now - each.second.step > kStepsUntilAReportExpires;
  });
  UpdateLimits();
}

void SpaceAccount::OnReport(const DiskReport& report) {
  const absl::MutexLock lock(&mu_);
  reports_[report.member] = {.report = report, .step = steps_};
  if (report.member == self_) {
    ++own_reports_;
    claimed_before_own_report_ = ClaimedByOthers();
  }
  UpdateLimits();
}

// Decides whether this member proposes a report of its disk. Each report is a log entry, so a cluster with
// enough space writes none. One is due if:
//
// - the replicated state is wrong about whether this disk is low;
// - the other members have to learn of a claim or of its withdrawal; or
// - any member is short of space, and this member's last report is missing, old or inaccurate.
//
// A report is inaccurate once a figure has moved by an eighth of the spendable bytes. After a report of
// 3000 MB, a fall to 2900 MB is not reported, and one to 2500 MB is.
//
// A member that awaits a snapshot reports no space, so that ClusterSpendable() leaves it out. It will apply
// none of the new entries, and its figure could forbid the very deletions after which the snapshot would fit.
std::optional<DiskReport> SpaceAccount::DueReport(bool listed_as_low) const {
  const absl::MutexLock lock(&mu_);
  const DiskReport now{.member = self_,
                       .low = own_.low,
                       .spendable = own_.awaits_snapshot ? 0 : own_.spendable,
                       .claimed = deletions_,
                       .store_bytes = own_.store_bytes};
  bool is_wanted = now.low || IsTight(now.spendable);
  for (const auto& [member, last] : reports_)
    is_wanted = is_wanted || last.report.low || IsTight(last.report.spendable);
  bool is_outdated = true;
  if (const auto last = reports_.find(self_); last != reports_.end()) {
    const auto differ = [least = std::max(now.spendable / 8, kMinPutLimit / 4)](std::uint64_t a,
                                                                                std::uint64_t b) {
      return std::max(a, b) - std::min(a, b) > least;
    };
    const DiskReport& before = last->second.report;
    is_outdated = steps_ - last->second.step >= kStepsBetweenReports ||
                  differ(now.spendable, before.spendable) || differ(now.claimed, before.claimed);
  }
  if (now.low != listed_as_low || own_reports_ < awaited_report_ || (is_wanted && is_outdated)) return now;
  return std::nullopt;
}

// The cluster admits entries that a minority may lack the space for. Such a member falls behind instead of
// filling its disk, and continues once a backup has ended, its compactor has caught up or an operator has
// freed space. Members that the cluster needs must not wait: their puts are rejected, their deletions were
// priced to fit, and they must apply those to free any space. Until its own report is applied, a member
// cannot tell whether the cluster needs it, so it keeps at most the floor.
Room::Kept SpaceAccount::KeptByApplier(bool listed_as_low, bool majority_is_low) const {
  const absl::MutexLock lock(&mu_);
  if (!own_.low) return Room::Kept::kNothing;
  if (listed_as_low && (!majority_is_low || is_left_out_)) return Room::Kept::kFloorAndTable;
  return majority_is_low ? Room::Kept::kNothing : Room::Kept::kFloor;
}

// Decides how many bytes the cluster may still spend. As with puts, a minority that is out of space must not
// stop the cluster. But members with equal volumes always differ a little, and none of those should be left
// behind. So the result is the lowest figure that is at least half of what a majority of the voters has.
// Voters with 100, 100 and 60 MB may spend 60 MB; voters with 100, 100 and 10 MB may spend 100 MB.
//
// A voter without a report is taken to have what this member has. A report may predate entries that this
// member has applied, so a figure above this member's is reduced by the store's growth since the report,
// though not below this member's.
std::uint64_t SpaceAccount::ClusterSpendable() const {
  std::vector<std::uint64_t> figures;
  for (const raft::NodeId voter : own_.voters) {
    figures.push_back(own_.spendable);
    const auto found = reports_.find(voter);
    if (voter == self_ || found == reports_.end()) continue;
    const DiskReport& report = found->second.report;
    figures.back() = std::max(std::min(own_.spendable, report.spendable),
                              Left(report.spendable, Left(own_.store_bytes, report.store_bytes)));
  }
  if (figures.empty()) return own_.spendable;
  std::ranges::sort(figures);
  return *std::ranges::lower_bound(figures, figures[(figures.size() - 1) / 2] / 2);
}

std::uint64_t SpaceAccount::ClaimedByOthers() const {
  std::uint64_t claimed = 0;
  for (const auto& [member, last] : reports_) claimed += member == self_ ? 0 : last.report.claimed;
  return claimed;
}

// What each voter may admit without telling the others. All shares together are half of `bytes`.
std::uint64_t SpaceAccount::ShareOf(std::uint64_t bytes) const {
  return bytes / 2 / std::max<std::size_t>(own_.voters.size(), 1);
}

bool SpaceAccount::IsTight(std::uint64_t spendable) const { return spendable <= own_.price_of_all; }

void SpaceAccount::UpdateLimits() {
  const std::uint64_t spendable = ClusterSpendable();
  deletion_budget_ = IsTight(spendable) ? spendable : kUnlimited;
  // A member that waits applies no reports, so their expiry must not end the wait.
  if (reports_.size() > (reports_.contains(self_) ? 1U : 0U) || !own_.low)
    is_left_out_ = own_.spendable < std::min(spendable, own_.price_of_all);
  const std::uint64_t for_puts = std::min(Left(spendable, deletions_ + ClaimedByOthers()), own_.log_bytes);
  put_limit_ = for_puts > kAmpleBytes ? kUnlimited : std::max(ShareOf(for_puts), kMinPutLimit);
}

// Decides whether a put may be proposed now. This only paces puts, so that a burst cannot fill the disk
// before a measurement finds it low. A put counts twice, for the log and for the store. With 120 MB spendable
// and three voters, this member's share is 20 MB, so the eleventh put of 1 MB waits until an earlier one has
// ended and the disk has been measured again.
//
// A put is admitted whenever the limit is not yet reached, whatever its size, so a large one waits no longer
// than a small one.
bool SpaceAccount::TryClaimPuts(std::uint64_t bytes, Claim& claim) {
  const std::uint64_t limit = put_limit_.load(std::memory_order_relaxed);
  if (limit == kUnlimited || bytes == 0) return true;
  if (puts_.load(std::memory_order_relaxed) >= limit) return false;
  puts_ += 2 * bytes;
  claim.puts_ += 2 * bytes;
  claim.account_ = this;
  return true;
}

// Claims the bytes of a deletion, if they fit beside this member's other claims and those that the other
// members have reported. Deletions through several members must not spend the same bytes. So a claim that
// takes this member's total above half of its share needs a report, and Confirm() then decides.
//
// With a budget of 120 MiB, three voters and no claims elsewhere, the share is 20 MiB. Claims need no report
// up to a total of 10 MiB, and one of at most 80 KiB never does.
bool SpaceAccount::TryClaimDeletions(std::uint64_t bytes, Report report, Claim& claim) {
  if (bytes == 0) return true;
  const absl::MutexLock lock(&mu_);
  if (deletion_budget_ == kUnlimited) return true;
  const std::uint64_t left = Left(deletion_budget_, ClaimedByOthers());
  const bool needs_report = own_.voters.size() > 1 && deletions_ + bytes > ShareOf(left) / 2 &&
                            bytes > ShareOf(left) / kShareOfASmallClaim;
  if (bytes > Left(left, deletions_) || (needs_report && report == Report::kNever)) return false;
  deletions_ += bytes;
  CAIRN_ASSERT(deletions_ <= deletion_budget_, "{} bytes are claimed of {}", deletions_,
               deletion_budget_.load());
  claim.deletions_ += bytes;
  claim.member_total_ = deletions_;
  claim.account_ = this;
  if (needs_report) claim.awaited_report_ = awaited_report_ = own_reports_ + 1;
  return true;
}

// Decides on a claim that needed a report, once a report that includes it is applied. The log orders the
// members' reports, and a claim yields to those that were reported before it. If two members each claim 60 MB
// of a budget of 100 MB, the one whose report comes first in the log is confirmed, and the other withdraws
// its claim.
SpaceAccount::Confirmation SpaceAccount::Confirm(Claim& claim) {
  if (claim.awaited_report_ == 0) return Confirmation::kConfirmed;
  const absl::MutexLock lock(&mu_);
  if (own_reports_ < claim.awaited_report_) return Confirmation::kPending;
  const std::uint64_t total = std::min(claim.member_total_, deletions_);
  // A report that was already in flight lacks the claim.
  if (const auto own = reports_.find(self_); own == reports_.end() || own->second.report.claimed < total) {
    claim.awaited_report_ = awaited_report_ = own_reports_ + 1;
    return Confirmation::kPending;
  }
  claim.awaited_report_ = 0;
  if (total <= Left(deletion_budget_, claimed_before_own_report_)) return Confirmation::kConfirmed;
  CAIRN_ASSERT(claim.deletions_ <= deletions_, "withdrawing {} of {} bytes", claim.deletions_, deletions_);
  deletions_ -= std::exchange(claim.deletions_, 0);
  awaited_report_ = own_reports_ + 1;  // Tells the others.
  return Confirmation::kWithdrawn;
}

void SpaceAccount::Release(const Claim& claim) {
  if (claim.puts_ > 0) ended_puts_ += claim.puts_;
  if (claim.deletions_ == 0) return;
  const absl::MutexLock lock(&mu_);
  ended_deletions_[steps_ % ended_deletions_.size()] += claim.deletions_;
}

}  // namespace cairn::kv
