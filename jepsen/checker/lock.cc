#include "jepsen/checker/lock.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <vector>

#include "jepsen/checker/time_order.h"

namespace cairn::jepsen {
namespace {

using LockCall = LockOperation::Kind;

// Checks the operations on one lock.
class LockChecker {
 public:
  LockChecker(std::span<const LockOperation* const> operations, Analysis& analysis) : analysis_(analysis) {
    for (const LockOperation* operation : operations) {
      if (!operation->call.ok()) continue;
      if (operation->kind == LockCall::kAcquire) acquired_.push_back(operation);
      if (operation->kind == LockCall::kWrite) written_.push_back(operation);
      if (operation->kind == LockCall::kRelease) released_.emplace(operation->token, operation);
    }
    std::sort(acquired_.begin(), acquired_.end(),
              [](const auto* a, const auto* b) { return a->token < b->token; });
    std::sort(written_.begin(), written_.end(),
              [](const auto* a, const auto* b) { return a->call.revision < b->call.revision; });
  }

  void CheckTokens() {
    std::vector<OrderedOperation> ordered;
    for (std::size_t i = 0; i < acquired_.size(); ++i) {
      const LockOperation& acquired = *acquired_[i];
      if (i > 0 && acquired.token == acquired_[i - 1]->token) {
        Add("duplicate token", *acquired_[i - 1], acquired,
            fmt::format("both acquired {} with token {}", acquired.lock, acquired.token));
      }
      ordered.push_back({acquired.token, acquired.call.start, acquired.call.end, i});
    }
    for (const auto& [first, second] : FindRealTimeViolations(std::move(ordered))) {
      Add("token order", *acquired_[second], *acquired_[first],
          fmt::format("the first acquired {} with token {} before the second began, and the second got {}",
                      acquired_[first]->lock, acquired_[second]->token, acquired_[first]->token));
    }
  }

  void CheckHolders() {
    std::vector<const LockOperation*> by_time = acquired_;
    std::sort(by_time.begin(), by_time.end(),
              [](const auto* a, const auto* b) { return a->call.end < b->call.end; });
    const LockOperation* last = nullptr;  // The earlier holder with the latest HeldUntil().
    for (const LockOperation* acquired : by_time) {
      if (last != nullptr && acquired->call.end < HeldUntil(*last)) {
        Add("two holders", *last, *acquired,
            fmt::format("the first client's lease on {} was valid until {}, but the second acquired it at {}",
                        acquired->lock, Seconds(HeldUntil(*last)), Seconds(acquired->call.end)));
      }
      if (last == nullptr || HeldUntil(*acquired) > HeldUntil(*last)) last = acquired;
    }
  }

  void CheckWrites() {
    for (std::size_t i = 1; i < written_.size(); ++i) {
      const LockOperation& before = *written_[i - 1];
      const LockOperation& after = *written_[i];
      if (after.saw < before.call.revision) {
        Add("lost update", before, after,
            fmt::format("the first wrote below {} at revision {}; the second replaced that at revision {}, "
                        "having read what "
                        "was there at revision {}",
                        after.lock, before.call.revision, after.call.revision, after.saw));
      }
      if (after.token < before.token) {
        Add("fencing", before, after,
            fmt::format("below {} a write with token {} was accepted after one with token {}", after.lock,
                        after.token, before.token));
      }
    }
  }

 private:
  // Without a release, the lock is only known to be held when the acquire completes.
  std::int64_t HeldUntil(const LockOperation& acquired) const {
    const auto released = released_.find(acquired.token);
    if (released == released_.end()) return acquired.call.end;
    return std::min(released->second->held_until, released->second->call.start);
  }

  void Add(std::string rule, const LockOperation& first, const LockOperation& second, std::string_view why) {
    analysis_.Add({.rule = std::move(rule),
                   .reason = fmt::format("{}; {}: {}", Describe(first.call), Describe(second.call), why),
                   .operations = {first.call.operation, second.call.operation}});
  }

  Analysis& analysis_;
  std::vector<const LockOperation*> acquired_;             // By token.
  std::vector<const LockOperation*> written_;              // By revision.
  std::map<std::int64_t, const LockOperation*> released_;  // By token.
};

}  // namespace

Analysis CheckLocks(std::span<const LockOperation> history, bool fenced) {
  std::map<std::string_view, std::vector<const LockOperation*>> locks;
  for (const LockOperation& operation : history) locks[operation.lock].push_back(&operation);
  Analysis analysis;
  for (const auto& [name, operations] : locks) {
    LockChecker checker(operations, analysis);
    checker.CheckTokens();
    if (!fenced) checker.CheckHolders();
    checker.CheckWrites();
  }
  return analysis;
}

}  // namespace cairn::jepsen
