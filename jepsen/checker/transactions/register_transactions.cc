#include "jepsen/checker/transactions/register_transactions.h"

#include <absl/container/flat_hash_map.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/checker/linearizability/budget.h"
#include "jepsen/checker/linearizability/linearizable.h"
#include "jepsen/checker/linearizability/model_search.h"
#include "jepsen/model/simulated_store.h"
#include "raft/json/json.h"

namespace cairn::jepsen {
namespace {

using Json = nlohmann::json;

// Registers connected by transactions, and those transactions.
struct CallGroup {
  std::uint32_t registers = 0;
  std::vector<std::size_t> operations = {};  // History indexes.
};

// Partitions a history into groups, and numbers the registers of each from 0.
class Groups {
 public:
  explicit Groups(const History& history) : accesses_(history.operations.size()) {
    for (std::size_t i = 0; i < history.operations.size(); ++i) {
      const Operation& operation = history.operations[i];
      if (operation.outcome == CallOutcome::kFail) continue;
      for (const Json& op : operation.fields.at("ops")) {
        accesses_[i].push_back(AccessOf(op, operation.outcome == CallOutcome::kOk));
        Union(accesses_[i].front().key, accesses_[i].back().key);
      }
    }
    std::vector<std::uint32_t> number(roots_.size());
    for (std::uint32_t key = 0; key < roots_.size(); ++key) number[key] = groups_[RootOf(key)].registers++;
    for (std::size_t i = 0; i < accesses_.size(); ++i) {
      if (accesses_[i].empty()) continue;
      groups_[RootOf(accesses_[i].front().key)].operations.push_back(i);
      for (RegisterAccess& access : accesses_[i]) access.key = number[access.key];
    }
  }

  const std::map<std::uint32_t, CallGroup>& all() const { return groups_; }
  const RegisterAccesses& Of(std::size_t operation) const { return accesses_[operation]; }

 private:
  RegisterAccess AccessOf(const Json& op, bool completed) {
    const auto [key, is_new] =
        keys_.try_emplace(op.at(1).get<std::string>(), static_cast<std::uint32_t>(roots_.size()));
    if (is_new) roots_.push_back(key->second);
    const Json& value = op.at(2);
    return {.writes = op.at(0).get<std::string>() == "write",
            .key = key->second,
            .value = value.is_null() ? kNoText : texts_.IdOf(value.get<std::string>()),
            .completed = completed};
  }

  std::uint32_t RootOf(std::uint32_t key) {
    while (roots_[key] != key) key = roots_[key] = roots_[roots_[key]];
    return key;
  }
  void Union(std::uint32_t a, std::uint32_t b) { roots_[RootOf(a)] = RootOf(b); }

  std::vector<RegisterAccesses> accesses_;  // By history index.
  absl::flat_hash_map<std::string, std::uint32_t> keys_;
  std::vector<std::uint32_t> roots_;  // Union-find parents, by register.
  std::map<std::uint32_t, CallGroup> groups_;
  TextPool texts_;
};

struct Found {
  Validity validity = Validity::kValid;
  std::size_t stuck = 0;  // If invalid: the operation that no order got past.
};

Found SearchGroups(const History& history, const Groups& groups, const CallGroup& group, Budget& budget) {
  auto transactions = std::make_shared<std::vector<RegisterAccesses>>();
  std::vector<KeyOperation> operations;
  std::vector<std::size_t> positions;  // History index of each operation.
  for (const std::size_t position : group.operations) {
    const Operation& operation = history.operations[position];
    const RegisterAccesses& accesses = groups.Of(position);
    const bool known = operation.outcome == CallOutcome::kOk;
    const bool reads = std::none_of(accesses.begin(), accesses.end(),
                                    [](const RegisterAccess& access) { return access.writes; });
    if (reads && !known) continue;
    operations.push_back({.start = operation.start,
                          .end = known ? *operation.end : KeyOperation::kNever,
                          .process = operation.process,
                          .value = static_cast<TextId>(transactions->size()),
                          .call = reads ? KeyCall::kGet : KeyCall::kPut,
                          .known = known});
    transactions->push_back(accesses);
    positions.push_back(position);
  }
  ModelSearch<RegisterStore> search(operations);
  const Validity validity = search.Run(RegisterStore(transactions, group.registers), budget);
  return {.validity = validity, .stuck = validity == Validity::kInvalid ? positions[search.stuck()] : 0};
}

}  // namespace

HistoryVerdict CheckRegisterTransactions(const History& history) {
  HistoryVerdict verdict{.check = "strictly serializable registers"};
  try {
    const Groups groups(history);
    const CheckLimits limits;
    Budget budget(Budget::Clock::now() + limits.time, limits.bytes);
    for (const auto& [root, group] : groups.all()) {
      const Found found = SearchGroups(history, groups, group, budget);
      if (found.validity == Validity::kValid) continue;
      verdict.validity = found.validity;
      if (found.validity == Validity::kUndecided) {
        verdict.reason = fmt::format("{} ran out", budget.exhausted_resource());
        continue;
      }
      const Operation& stuck = history.operations[found.stuck];
      verdict.reason = "no order of the transactions explains what they read";
      verdict.explanation =
          fmt::format("process {} {}: no earlier or concurrent operations explain this result", stuck.process,
                      DumpJson(stuck.fields.at("ops")));
      verdict.operations = {stuck};
      verdict.blame = {0};
      break;
    }
  } catch (const std::exception& error) {  // A JSON field is missing or has the wrong type.
    verdict.validity = Validity::kUndecided;
    verdict.reason = fmt::format("the history does not match its workload: {}", error.what());
  }
  return verdict;
}

}  // namespace cairn::jepsen
