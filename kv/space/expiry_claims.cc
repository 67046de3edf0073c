#include "kv/space/expiry_claims.h"

#include <cstddef>
#include <utility>

namespace cairn::kv {
namespace {

constexpr std::chrono::seconds kPriceLasts{1};
constexpr std::size_t kMaxPricesPerStep = 8192;

}  // namespace

// Decides whether the disks have the space to delete an overdue lease's keys. While all keys together could
// be deleted, no claim is needed, and the result is a null pointer. Otherwise the first call only registers
// the lease, Step() reads its price from the store, and a later call claims those bytes. With a budget of
// 1000 bytes, a lease that costs 600 expires, and one that costs 700 waits while the first claim counts.
//
// Like a client's deletion, a large claim then waits for SpaceAccount::Confirm(), because a deletion through
// another member may count on the same bytes.
std::optional<std::shared_ptr<void>> ExpiryClaims::TryClaim(LeaseId id) {
  const std::uint64_t budget = account_.deletion_budget();
  if (budget == SpaceAccount::kUnlimited) return nullptr;
  const absl::MutexLock lock(&mu_);
  std::optional<Priced>& price = prices_[id];
  if (!price || price->bytes > budget) return std::nullopt;
  std::shared_ptr<SpaceAccount::Claim> claim = std::move(price->unconfirmed);
  if (claim == nullptr) {
    claim = std::make_shared<SpaceAccount::Claim>();
    if (!account_.TryClaimDeletions(price->bytes, SpaceAccount::Report::kIfNeeded, *claim))
      return std::nullopt;
  }
  const SpaceAccount::Confirmation confirmation = account_.Confirm(*claim);
  if (confirmation == SpaceAccount::Confirmation::kConfirmed) return claim;
  if (confirmation == SpaceAccount::Confirmation::kPending) {
    price->unconfirmed = std::move(claim);
    price->is_awaited = true;
  }
  return std::nullopt;
}

std::vector<LeaseId> ExpiryClaims::Step(std::chrono::steady_clock::time_point now, Price price) {
  std::vector<LeaseId> wanted;
  {
    const absl::MutexLock lock(&mu_);
    // A report may take longer than a price lasts. So a claim that awaits one ends only when the leader has
    // stopped asking for it.
    for (auto& [id, known] : prices_) {
      if (known && std::exchange(known->is_awaited, false)) known->at = now;
    }
    absl::erase_if(prices_,
                   [&](const auto& each) { return each.second && now - each.second->at >= kPriceLasts; });
    for (const auto& [id, known] : prices_) {
      if (!known && wanted.size() < kMaxPricesPerStep) wanted.push_back(id);
    }
  }
  const std::uint64_t budget = account_.deletion_budget();
  std::erase_if(wanted, [&](LeaseId id) {
    const std::uint64_t bytes = budget == SpaceAccount::kUnlimited ? budget : price(id, budget);
    const absl::MutexLock lock(&mu_);
    // A price above the budget is incomplete, even if the budget rises later.
    prices_[id] = Priced{.bytes = bytes <= budget ? bytes : SpaceAccount::kUnlimited, .at = now};
    return bytes <= budget;
  });
  return wanted;
}

}  // namespace cairn::kv
