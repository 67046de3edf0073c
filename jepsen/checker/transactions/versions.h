#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "jepsen/checker/call.h"
#include "jepsen/checker/judgement.h"
#include "jepsen/checker/transactions/cycle.h"

namespace cairn::jepsen {

// Which transaction wrote and which read which version of which key; from it follows who had to come before
// whom.
//
// The checkers of transactions find out the versions, each in its own way, and leave the rest to this.
// Transactions and keys are numbers. Versions are numbers in their order; of two that wrote the same one, the
// order is not known.
class Versions {
 public:
  void Wrote(std::uint32_t transaction, std::uint32_t key, std::int64_t version) {
    accesses_.push_back({version, key, transaction, false});
  }
  void Read(std::uint32_t transaction, std::uint32_t key, std::int64_t version) {
    accesses_.push_back({version, key, transaction, true});
  }

  // A cycle, if the transactions have no order that agrees with the versions and with the clock. `calls` has
  // all transactions; those that neither wrote nor read anything above count for nothing.
  std::optional<Cycle> FindCycle(std::span<const Call> calls);

  // The key that a link of the cycle is about. REQUIRES: FindCycle() found it, and it is not
  // LinkKind::kRealTime.
  std::uint32_t KeyOf(const Dependency& link) const { return accesses_[link.about].key; }

 private:
  struct Access {
    std::int64_t version;
    std::uint32_t key;
    std::uint32_t transaction;
    bool read;
  };

  void LinkKey(std::span<const Access> accesses, DependencyGraph& graph) const;
  void LinkTime(std::span<const Call> calls, DependencyGraph& graph) const;

  std::vector<Access> accesses_;
};

// What a person is told about a cycle. `transaction` has a transaction in words ("append x 4, read y [1]"),
// `key` the name of a key.
Finding Explain(const Cycle& cycle, const Versions& versions, std::span<const Call> calls,
                absl::FunctionRef<std::string(std::uint32_t transaction)> transaction,
                absl::FunctionRef<std::string(std::uint32_t key)> key);

}  // namespace cairn::jepsen
