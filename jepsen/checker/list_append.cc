#include "jepsen/checker/list_append.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "jepsen/checker/transactions/versions.h"
#include "raft/base/join_text.h"

namespace cairn::jepsen {
namespace {

constexpr std::uint32_t kNoTransaction = static_cast<std::uint32_t>(-1);

std::string Show(std::span<const std::int64_t> list) {
  // Only the tail is shown, since reads differ there.
  constexpr std::size_t kShown = 12;
  if (list.size() <= kShown) return fmt::format("[{}]", JoinText(list, " "));
  return fmt::format("[… {}]", JoinText(list.last(kShown), " "));
}

std::string Show(const ListTransaction& transaction) {
  std::string text;
  for (const ListOp& op : transaction.ops) {
    if (!text.empty()) text += ", ";
    if (op.kind == ListOp::Kind::kAppend) {
      text += fmt::format("append {} {}", op.key, op.element);
    } else if (transaction.call.ok()) {
      text += fmt::format("read {} {}", op.key, Show(op.list));
    } else {
      text += fmt::format("read {}", op.key);
    }
  }
  return text;
}

class ListAppendChecker {
 public:
  explicit ListAppendChecker(std::span<const ListTransaction> history)
      : history_(history), seen_(history.size()) {}

  Analysis Check() {
    NumberKeys();
    for (std::uint32_t t = 0; t < history_.size(); ++t) {
      if (history_[t].call.ok()) CheckInternal(t);
    }
    for (const Key& key : keys_) CheckOrder(key);
    for (std::uint32_t t = 0; t < history_.size(); ++t) {
      if (history_[t].call.ok()) CheckReads(t);
    }
    FindCycle();
    return std::move(analysis_);
  }

 private:
  struct Append {
    std::uint32_t transaction = 0;
    std::int64_t element = 0;
  };
  struct Key {
    std::string name;
    std::vector<Append> appends = {};                              // In the order of the history.
    absl::flat_hash_map<std::int64_t, std::uint32_t> writer = {};  // Element to transaction.
    const std::vector<std::int64_t>* longest = nullptr;  // The longest read; defines the version order.
    std::uint32_t longest_reader = kNoTransaction;
  };

  void Add(std::string rule, std::initializer_list<std::uint32_t> transactions, std::string reason) {
    Anomaly anomaly{.rule = std::move(rule), .reason = std::move(reason)};
    for (const std::uint32_t t : transactions) anomaly.operations.push_back(history_[t].call.operation);
    analysis_.Add(std::move(anomaly));
  }
  std::string DescribeTransaction(std::uint32_t t) const {
    return fmt::format("{} [{}]", Describe(history_[t].call), Show(history_[t]));
  }

  Key& KeyOf(const ListOp& op) { return keys_[numbers_.find(op.key)->second]; }
  std::uint32_t WriterOf(const Key& key, std::int64_t element) const {
    const auto writer = key.writer.find(element);
    return writer == key.writer.end() ? kNoTransaction : writer->second;
  }

  void NumberKeys() {
    for (std::uint32_t t = 0; t < history_.size(); ++t) {
      for (const ListOp& op : history_[t].ops) {
        const auto [at, is_new] = numbers_.try_emplace(op.key, static_cast<std::uint32_t>(keys_.size()));
        if (is_new) keys_.push_back({.name = op.key});
        Key& key = keys_[at->second];
        if (op.kind == ListOp::Kind::kAppend) {
          key.appends.push_back({t, op.element});
          if (const auto [other, first] = key.writer.try_emplace(op.element, t); !first) {
            Add("repeated append", {other->second, t},
                fmt::format("two transactions append {} to {}, so its writer is ambiguous", op.element,
                            op.key));
          }
        } else if (history_[t].call.ok() &&
                   (key.longest == nullptr || key.longest->size() < op.list.size())) {
          key.longest = &op.list;
          key.longest_reader = t;
        }
      }
    }
  }

  // Internal consistency: a transaction sees its own appends at the tail, and no concurrent changes.
  void CheckInternal(std::uint32_t t) {
    const std::vector<ListOp>& ops = history_[t].ops;
    for (std::size_t i = 0; i < ops.size(); ++i) {
      if (ops[i].kind != ListOp::Kind::kRead) continue;
      std::vector<std::int64_t> own;
      const ListOp* before = nullptr;
      for (std::size_t j = 0; j < i; ++j) {
        if (ops[j].key != ops[i].key) continue;
        if (ops[j].kind == ListOp::Kind::kAppend) {
          own.push_back(ops[j].element);
        } else {
          before = &ops[j];
          own.clear();
        }
      }
      const std::vector<std::int64_t>& list = ops[i].list;
      const bool ends_with_own =
          list.size() >= own.size() && std::equal(own.rbegin(), own.rend(), list.rbegin());
      const bool begins_as_before =
          before == nullptr || (list.size() == before->list.size() + own.size() &&
                                std::equal(before->list.begin(), before->list.end(), list.begin()));
      if (ends_with_own && begins_as_before) continue;
      Add("internal", {t},
          fmt::format("{} read {} of {}, which does not follow from what it had read and appended before",
                      DescribeTransaction(t), Show(list), ops[i].key));
    }
  }

  // Checks a key's longest read against the appends. All other reads are compared with that one.
  void CheckOrder(const Key& key) {
    if (key.longest == nullptr) return;
    absl::flat_hash_set<std::int64_t> elements;
    std::uint32_t before = kNoTransaction;
    for (const std::int64_t element : *key.longest) {
      if (!elements.insert(element).second) {
        Add("duplicate element", {key.longest_reader},
            fmt::format("{} is twice in {}, read by {}", element, key.name,
                        DescribeTransaction(key.longest_reader)));
      }
      const std::uint32_t writer = WriterOf(key, element);
      if (writer == kNoTransaction) {
        Add("unknown element", {key.longest_reader},
            fmt::format("nobody appended {} to {}, read by {}", element, key.name,
                        DescribeTransaction(key.longest_reader)));
        continue;
      }
      if (history_[writer].call.outcome == CallOutcome::kFail) {
        Add("G1a", {writer, key.longest_reader},
            fmt::format("{} was appended to {} by a transaction that was refused ({}), and read by {}",
                        element, key.name, DescribeTransaction(writer),
                        DescribeTransaction(key.longest_reader)));
      }
      seen_[writer] = true;
      CheckRevisions(key, before, writer, "append");
      before = writer;
    }
  }

  void CheckReads(std::uint32_t t) {
    for (const ListOp& op : history_[t].ops) {
      if (op.kind != ListOp::Kind::kRead) continue;
      const Key& key = KeyOf(op);
      if (!std::equal(op.list.begin(), op.list.end(), key.longest->begin())) {
        Add("incompatible order", {t, key.longest_reader},
            fmt::format("neither of two lists of {} is a prefix of the other: {} and {}", key.name,
                        DescribeTransaction(t), DescribeTransaction(key.longest_reader)));
        continue;
      }
      if (op.list.empty()) continue;
      const std::uint32_t writer = WriterOf(key, op.list.back());
      if (writer == kNoTransaction || writer == t) continue;
      CheckRevisions(key, writer, t, "read");
      if (LastAppendOf(writer, key) != op.list.back()) {
        Add("G1b", {writer, t},
            fmt::format("{} read {} at the end of {}, after which the same transaction appended more: {}",
                        DescribeTransaction(t), op.list.back(), key.name, DescribeTransaction(writer)));
      }
    }
  }

  std::int64_t LastAppendOf(std::uint32_t t, const Key& key) const {
    const std::vector<ListOp>& ops = history_[t].ops;
    return std::find_if(
               ops.rbegin(), ops.rend(),
               [&](const ListOp& op) { return op.kind == ListOp::Kind::kAppend && op.key == key.name; })
        ->element;
  }

  // Checks that the response revisions agree with the dependency of `later` on the append of `earlier`.
  void CheckRevisions(const Key& key, std::uint32_t earlier, std::uint32_t later, std::string_view what) {
    if (earlier == kNoTransaction || earlier == later) return;
    const std::int64_t first = history_[earlier].call.revision;
    const std::int64_t second = history_[later].call.revision;
    // A read-only transaction returns the revision of the last write.
    if (first == 0 || second == 0 || first < second || (what == "read" && first == second)) return;
    Add("revision", {earlier, later},
        fmt::format("the {} of {} at revision {} comes after the append at revision {}: {}; {}", what,
                    key.name, second, first, DescribeTransaction(later), DescribeTransaction(earlier)));
  }

  void FindCycle() {
    Versions versions;
    for (std::uint32_t k = 0; k < keys_.size(); ++k) AddWrites(k, versions);
    for (std::uint32_t t = 0; t < history_.size(); ++t) {
      if (history_[t].call.ok()) AddReads(t, versions);
    }
    std::vector<Call> calls;
    calls.reserve(history_.size());
    for (const ListTransaction& transaction : history_) calls.push_back(transaction.call);
    const std::optional<Cycle> cycle = versions.FindCycle(calls);
    if (!cycle) return;
    analysis_.Add(Explain(
        *cycle, versions, calls, [&](std::uint32_t t) { return Show(history_[t]); },
        [&](std::uint32_t key) { return keys_[key].name; }));
  }

  // An element's version is its position in the list. Unobserved appends follow all observed ones.
  void AddWrites(std::uint32_t k, Versions& versions) {
    const Key& key = keys_[k];
    absl::flat_hash_set<std::int64_t> in_list;
    std::int64_t version = 0;
    if (key.longest != nullptr) {
      for (const std::int64_t element : *key.longest) {
        ++version;
        in_list.insert(element);
        if (const std::uint32_t writer = WriterOf(key, element); writer != kNoTransaction)
          versions.Wrote(writer, k, version);
      }
    }
    for (const Append& append : key.appends) {
      // A transaction of unknown outcome has committed as a whole if any part of it was observed.
      const bool happened = history_[append.transaction].call.ok() || seen_[append.transaction];
      if (happened && !in_list.contains(append.element)) versions.Wrote(append.transaction, k, version + 1);
    }
  }

  void AddReads(std::uint32_t t, Versions& versions) {
    const std::vector<ListOp>& ops = history_[t].ops;
    for (std::size_t i = 0; i < ops.size(); ++i) {
      // Only the first access to a key is an external read; CheckInternal() covers later ones.
      const bool first = std::none_of(ops.begin(), ops.begin() + static_cast<std::ptrdiff_t>(i),
                                      [&](const ListOp& op) { return op.key == ops[i].key; });
      if (ops[i].kind != ListOp::Kind::kRead || !first) continue;
      versions.Read(t, numbers_.find(ops[i].key)->second, static_cast<std::int64_t>(ops[i].list.size()));
    }
  }

  std::span<const ListTransaction> history_;
  std::vector<bool> seen_;  // Per transaction: whether a read observed one of its elements.
  std::vector<Key> keys_;
  absl::flat_hash_map<std::string, std::uint32_t> numbers_;  // Key name to index in keys_.
  Analysis analysis_;
};

}  // namespace

Analysis CheckListAppend(std::span<const ListTransaction> history) {
  return ListAppendChecker(history).Check();
}

}  // namespace cairn::jepsen
