#pragma once

#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "raft/replica/priority.h"

namespace cairn::kv {

// The client that holds or requests part of a resource.
struct Holder {
  [[nodiscard]] std::string_view host() const { return address.substr(0, address.rfind(':')); }

  std::string_view user = {};     // Empty if unknown.
  std::string_view address = {};  // With the port.
  std::uint32_t connection = 0;   // Tells apart connections with one address, as on a Unix socket.
};

struct LimitState {
  std::uint64_t rejections = 0;
  bool nearly_full = false;
  // The client that holds the most. `address` has no port if that is spread over a host's connections.
  std::string user = {};
  std::string host = {};
  std::string address = {};
  std::size_t held = 0;  // 0: unknown.
};

// Counts the rejections of a limit that rejects the heaviest client, and so names the last one. Thread-safe.
class RejectionRecord {
 public:
  void Add(const Holder& holder, std::size_t held = 0);
  [[nodiscard]] LimitState state() const;

 private:
  mutable absl::Mutex mu_;
  LimitState state_ ABSL_GUARDED_BY(mu_);
};

// A resource of which one client may hold the whole limit, without locking the others out.
//
// The total may exceed the limit by a sixteenth of what the requesting user does not hold, and as much again
// for its host and for its connection. So the more a client holds, the sooner it is rejected. Urgent requests
// then get a reserve of another sixteenth, divided by the same rule. The total stays below 1.27 times the
// limit. Thread-safe; outlives its shares.
class SharedLimit {
  struct Account;
  struct Release {
    void operator()(Account* connection) const;

    SharedLimit* limit;
    std::size_t amount;
  };

 public:
  using Share = std::unique_ptr<Account, Release>;  // Returns its amount when it is destroyed.

  explicit SharedLimit(std::size_t limit) : limit_(limit) {}

  // Returns null and counts a rejection if the holder may not have `amount` more. REQUIRES: amount > 0.
  [[nodiscard]] Share TryTake(const Holder& holder, std::size_t amount,
                              raft::Priority priority = raft::Priority::kOrdinary);

  // For a resource that can be taken back; call it after TryTake(), whatever that returned. If the margin
  // above the limit is being used up, and another client holds far more than `holder`, that client has to
  // give up one unit.
  void ReclaimFor(const Holder& holder);
  [[nodiscard]] bool is_reclaiming() const;
  // Whether the caller must release `share`, which then counts as given up. REQUIRES: it has one unit.
  [[nodiscard]] bool Reclaims(const Share& share);

  // For a resource whose owner decides by itself.
  [[nodiscard]] Share Take(const Holder& holder, std::size_t amount);
  [[nodiscard]] double FractionOfHost(const Holder& holder) const;  // Of all that is held.
  void CountRejection(const Holder& holder) { rejections_.Add(holder); }

  [[nodiscard]] std::size_t used() const;
  [[nodiscard]] LimitState state() const;

 private:
  // The total, a user, a user's host, or a connection. Invariant: only a total holds nothing.
  struct Account {
    std::size_t held = 0;
    Account* parent = nullptr;
    std::string_view name;  // The key in the parent.
    std::map<std::string, Account, std::less<>> parts;
  };

  static bool Admits(const Account& total, std::size_t limit, const Holder& holder, std::size_t amount);
  static const Account& Heaviest(const Account& account);  // REQUIRES: it has parts.
  [[nodiscard]] const Account* FarHeavierThan(const Holder& holder) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] std::size_t Excess() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Share Charge(Account& total, const Holder& holder, std::size_t amount);

  const std::size_t limit_;
  RejectionRecord rejections_;
  mutable absl::Mutex mu_;
  Account ordinary_ ABSL_GUARDED_BY(mu_);
  Account reserve_ ABSL_GUARDED_BY(mu_);
  const Account* reclaim_from_ ABSL_GUARDED_BY(mu_) = nullptr;
  std::size_t to_reclaim_ ABSL_GUARDED_BY(mu_) = 0;  // Invariant: at most Excess(), and 0 without an account.
};

}  // namespace cairn::kv
