#include "kv/space/expiry_claims.h"

#include <cstddef>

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
// Unlike a client's deletion, an expiry does not wait for SpaceAccount::Confirm(). It is appended at once,
// and a large claim is reported afterwards.
std::optional<std::shared_ptr<void>> ExpiryClaims::TryClaim(LeaseId id) {
  const std::uint64_t budget = account_.deletion_budget();
  if (budget == SpaceAccount::kUnlimited) return nullptr;
  const absl::MutexLock lock(&mu_);
  const std::optional<Priced> price = prices_[id];
  if (!price || price->bytes > budget) return std::nullopt;
  auto claim = std::make_shared<SpaceAccount::Claim>();
  if (!account_.TryClaimDeletions(price->bytes, SpaceAccount::Report::kIfNeeded, *claim)) return std::nullopt;
  return claim;
}

std::vector<LeaseId> ExpiryClaims::Step(std::chrono::steady_clock::time_point now, Price price) {
  std::vector<LeaseId> wanted;
  {
    const absl::MutexLock lock(&mu_);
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
