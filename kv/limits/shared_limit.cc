#include "kv/limits/shared_limit.h"

#include <algorithm>
#include <array>

#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kReserveDivisor = 16;

std::array<std::string, 3> AccountNames(const Holder& holder) {
  return {std::string(holder.user), std::string(holder.host()),
          std::string(holder.address) + '#' + std::to_string(holder.connection)};
}

}  // namespace

void RejectionRecord::Add(const Holder& holder, std::size_t held) {
  const absl::MutexLock lock(&mu_);
  ++state_.rejections;
  state_.user = holder.user;
  state_.host = holder.host();
  state_.address = holder.address;
  state_.held = held;
}

LimitState RejectionRecord::state() const {
  const absl::MutexLock lock(&mu_);
  return state_;
}

bool SharedLimit::Admits(const Account& total, std::size_t limit, const Holder& holder, std::size_t amount) {
  if (total.held + amount <= limit) return true;
  std::size_t not_held = 0;
  std::size_t held = 0;  // With `amount`.
  const Account* account = &total;
  for (const std::string& name : AccountNames(holder)) {
    account = account != nullptr && account->parts.contains(name) ? &account->parts.at(name) : nullptr;
    held = amount + (account != nullptr ? account->held : 0);
    not_held += limit - std::min(limit, held);
  }
  // Half of a connection's margin is for its first few requests, or a pool of connections would take it all.
  const std::size_t half = (limit - std::min(limit, held)) / 2;
  not_held -= half - half * amount / held;
  return total.held + amount <= limit + not_held / kReserveDivisor;
}

SharedLimit::Share SharedLimit::Charge(Account& total, const Holder& holder, std::size_t amount) {
  CAIRN_ASSERT(amount > 0, "an empty share would not keep its accounts");
  total.held += amount;
  Account* account = &total;
  for (std::string& name : AccountNames(holder)) {
    auto& [key, part] = *account->parts.try_emplace(std::move(name)).first;
    part.held += amount;
    part.parent = account;
    part.name = key;
    account = &part;
  }
  return {account, Release{.limit = this, .amount = amount}};
}

void SharedLimit::Release::operator()(Account* connection) const {
  const absl::MutexLock lock(&limit->mu_);
  for (Account* account = connection; account != nullptr;) {
    CAIRN_ASSERT(account->held >= amount, "{} of {} released", amount, account->held);
    account->held -= amount;
    if (account->held == 0 && account == limit->reclaim_from_) limit->reclaim_from_ = nullptr;
    Account* const parent = account->parent;
    if (account->held == 0 && parent != nullptr) parent->parts.erase(parent->parts.find(account->name));
    account = parent;
  }
  limit->to_reclaim_ = limit->reclaim_from_ == nullptr ? 0 : std::min(limit->to_reclaim_, limit->Excess());
}

SharedLimit::Share SharedLimit::TryTake(const Holder& holder, std::size_t amount, raft::Priority priority) {
  {
    const absl::MutexLock lock(&mu_);
    if (Admits(ordinary_, limit_, holder, amount)) return Charge(ordinary_, holder, amount);
    if (priority == raft::Priority::kUrgent && Admits(reserve_, limit_ / kReserveDivisor, holder, amount))
      return Charge(reserve_, holder, amount);
    // Reclaimed units return a little later, so a holder for which ReclaimFor() will take one gets it in
    // advance. They may never return, so the bound leaves part of the margin to other hosts and users.
    if (reclaim_from_ != nullptr && ordinary_.held + amount <= limit_ + limit_ / 10 &&
        FarHeavierThan(holder) != nullptr)
      return Charge(ordinary_, holder, amount);
  }
  CountRejection(holder);
  return nullptr;
}

const SharedLimit::Account& SharedLimit::Heaviest(const Account& account) {
  return std::ranges::max_element(account.parts, {}, [](const auto& part) { return part.second.held; })
      ->second;
}

// A few clients fit in the margin without any cost to others.
std::size_t SharedLimit::Excess() const {
  return ordinary_.held - std::min(ordinary_.held, limit_ + limit_ / 64);
}

// Compares the holder's user with the other users, then its host with that user's other hosts, then its
// connection. The result holds an eighth of the limit, and four times as much as the holder, so equals take
// nothing from each other. It is narrowed to a host or connection that holds most of it, to spare that user's
// other applications.
const SharedLimit::Account* SharedLimit::FarHeavierThan(const Holder& holder) const {
  const Account* account = &ordinary_;
  for (const std::string& name : AccountNames(holder)) {
    const Account* heavy = &Heaviest(*account);
    // A client that leaks over many connections looks small in each, so a host or connection must hold most.
    if (heavy->held < limit_ / 8 || (account != &ordinary_ && heavy->held <= account->held / 2)) break;
    const auto own = account->parts.find(name);
    if (own == account->parts.end() || heavy->held > 4 * own->second.held) {
      while (!heavy->parts.empty() && Heaviest(*heavy).held > heavy->held / 2) heavy = &Heaviest(*heavy);
      return heavy;
    }
    account = &own->second;
  }
  return nullptr;
}

void SharedLimit::ReclaimFor(const Holder& holder) {
  const absl::MutexLock lock(&mu_);
  if (Excess() == 0) return;
  if (const Account* const heavy = FarHeavierThan(holder)) {
    reclaim_from_ = heavy;
    to_reclaim_ = std::min(to_reclaim_ + 1, Excess());
  }
}

bool SharedLimit::is_reclaiming() const {
  const absl::MutexLock lock(&mu_);
  return to_reclaim_ > 0;
}

bool SharedLimit::Reclaims(const Share& share) {
  const absl::MutexLock lock(&mu_);
  const Account* account = share.get();
  while (account != nullptr && account != reclaim_from_) account = account->parent;
  if (account == nullptr || to_reclaim_ == 0) return false;
  --to_reclaim_;
  return true;
}

SharedLimit::Share SharedLimit::Take(const Holder& holder, std::size_t amount) {
  const absl::MutexLock lock(&mu_);
  return Charge(ordinary_, holder, amount);
}

double SharedLimit::FractionOfHost(const Holder& holder) const {
  const absl::MutexLock lock(&mu_);
  const auto user = ordinary_.parts.find(holder.user);
  if (user == ordinary_.parts.end()) return 0;
  const auto host = user->second.parts.find(holder.host());
  if (host == user->second.parts.end()) return 0;
  return static_cast<double>(host->second.held) / static_cast<double>(ordinary_.held);
}

std::size_t SharedLimit::used() const {
  const absl::MutexLock lock(&mu_);
  return ordinary_.held + reserve_.held;
}

LimitState SharedLimit::state() const {
  LimitState state = rejections_.state();
  const absl::MutexLock lock(&mu_);
  // Whoever caused the last rejection has released its share by then.
  if (ordinary_.held <= limit_ / 2) return state;
  const Account& user = Heaviest(ordinary_);
  const Account& host = Heaviest(user);
  const Account& connection = Heaviest(host);
  const bool is_one_connection = connection.held > host.held / 2;
  state.nearly_full = ordinary_.held >= limit_ - limit_ / 10;
  state.user = user.name;
  state.host = host.name;
  state.address = is_one_connection ? connection.name.substr(0, connection.name.rfind('#')) : host.name;
  state.held = is_one_connection ? connection.held : host.held;
  return state;
}

}  // namespace cairn::kv
