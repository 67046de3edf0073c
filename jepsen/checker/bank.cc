#include "jepsen/checker/bank.h"

#include <absl/container/flat_hash_map.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "jepsen/checker/transactions/versions.h"

namespace cairn::jepsen {
namespace {

std::string Show(const BankOperation& operation) {
  std::string text;
  if (operation.kind == BankOperation::Kind::kTransfer) {
    text = fmt::format("transfer {} moves {} from {} to {}, seeing", operation.transfer, operation.amount,
                       operation.from, operation.to);
  } else {
    text = operation.kind == BankOperation::Kind::kOpen ? "open" : "read";
  }
  for (const Balance& seen : operation.seen) {
    text += fmt::format(" {}:{}", seen.account, seen.amount);
    if (seen.transfer != 0) text += fmt::format("(by {})", seen.transfer);
  }
  return text;
}

class BankChecker {
 public:
  explicit BankChecker(std::span<const BankOperation> history) : history_(history) {}

  Analysis Check() {
    for (std::uint32_t i = 0; i < history_.size(); ++i) {
      const BankOperation& operation = history_[i];
      if (operation.kind == BankOperation::Kind::kTransfer) transfers_.try_emplace(operation.transfer, i);
      if (operation.kind == BankOperation::Kind::kOpen) Open(i);
    }
    for (std::uint32_t i = 0; i < history_.size(); ++i) {
      if (history_[i].kind != BankOperation::Kind::kOpen && history_[i].call.ok()) CheckSeen(i);
    }
    FindCycle();
    return std::move(analysis_);
  }

 private:
  using Change = std::pair<std::int64_t, std::int64_t>;  // Account, transfer.

  void Add(std::string rule, std::initializer_list<std::uint32_t> operations, std::string reason) {
    analysis_.Add({.rule = std::move(rule), .reason = std::move(reason)}, history_, operations, Show);
  }

  void Open(std::uint32_t i) {
    opening_ = i;
    for (const Balance& balance : history_[i].seen) total_ += balance.amount;
    accounts_ = history_[i].seen.size();
  }

  void CheckSeen(std::uint32_t i) {
    const BankOperation& operation = history_[i];
    std::int64_t total = 0;
    for (const Balance& balance : operation.seen) {
      total += balance.amount;
      if (balance.amount < 0)
        Add("below zero", {i}, fmt::format("account {} has {}", balance.account, balance.amount));
      CheckOrigin(i, balance);
    }
    if (operation.kind == BankOperation::Kind::kRead && operation.seen.size() == accounts_ &&
        total != total_) {
      Add("total", {i}, fmt::format("the total balance changed from {} to {}", total_, total));
    }
  }

  // Checks that the balance is the result of the transfer that it names.
  void CheckOrigin(std::uint32_t i, const Balance& balance) {
    const std::optional<std::uint32_t> writer = WriterOf(balance.transfer);
    if (!writer) {
      Add("unknown transfer", {i},
          fmt::format("transfer {} was never invoked, but account {} shows it", balance.transfer,
                      balance.account));
      return;
    }
    const BankOperation& origin = history_[*writer];
    if (origin.call.outcome == CallOutcome::kFail) {
      Add("G1a", {*writer, i},
          fmt::format("transfer {} failed, but account {} shows it", balance.transfer, balance.account));
    }
    const auto [at, is_new] = revisions_.try_emplace({balance.account, balance.transfer}, balance.revision);
    if (at->second != balance.revision ||
        (origin.call.ok() && origin.call.revision != 0 && origin.call.revision != balance.revision)) {
      Add("revision", {*writer, i},
          fmt::format("account {} was changed by transfer {} at revision {} and not at {}", balance.account,
                      balance.transfer, is_new ? origin.call.revision : at->second, balance.revision));
    }
    if (const std::optional<std::int64_t> left = BalanceAfter(origin, balance.account);
        left != balance.amount) {
      Add("balance", {*writer, i},
          fmt::format("transfer {} left {} in account {}, where {} was seen", balance.transfer,
                      left ? fmt::format("{}", *left) : "nothing", balance.account, balance.amount));
    }
  }

  std::optional<std::uint32_t> WriterOf(std::int64_t transfer) const {
    if (transfer == 0) return opening_;
    const auto writer = transfers_.find(transfer);
    if (writer == transfers_.end()) return std::nullopt;
    return writer->second;
  }

  static std::optional<std::int64_t> BalanceAfter(const BankOperation& origin, std::int64_t account) {
    const auto seen = std::find_if(origin.seen.begin(), origin.seen.end(),
                                   [&](const Balance& balance) { return balance.account == account; });
    if (seen == origin.seen.end()) return std::nullopt;
    if (origin.kind == BankOperation::Kind::kOpen) return seen->amount;
    return seen->amount + (account == origin.to ? origin.amount : 0) -
           (account == origin.from ? origin.amount : 0);
  }

  void FindCycle() {
    Versions versions;
    for (std::uint32_t i = 0; i < history_.size(); ++i) {
      const BankOperation& operation = history_[i];
      const std::optional<std::int64_t> revision = RevisionOf(operation);
      for (const Balance& balance : operation.seen) {
        const auto account = static_cast<std::uint32_t>(balance.account);
        if (operation.kind != BankOperation::Kind::kOpen && (operation.call.ok() || revision)) {
          versions.Read(i, account, balance.revision);
        }
        if (operation.kind != BankOperation::Kind::kRead && revision) versions.Wrote(i, account, *revision);
      }
    }
    std::vector<Call> calls;
    calls.reserve(history_.size());
    for (const BankOperation& operation : history_) calls.push_back(operation.call);
    const std::optional<Cycle> cycle = versions.FindCycle(calls);
    if (!cycle) return;
    analysis_.Add(Explain(
        *cycle, versions, calls, [&](std::uint32_t i) { return Show(history_[i]); },
        [](std::uint32_t account) { return fmt::format("account {}", account); }));
  }

  // The revision at which the operation changed the accounts, if known. For an unknown outcome it comes from
  // a read that observed the change.
  std::optional<std::int64_t> RevisionOf(const BankOperation& operation) const {
    if (operation.kind == BankOperation::Kind::kRead) return std::nullopt;
    if (operation.call.ok() && operation.call.revision != 0) return operation.call.revision;
    for (const Balance& balance : operation.seen) {
      const auto seen = revisions_.find({balance.account, operation.transfer});
      if (seen != revisions_.end()) return seen->second;
    }
    return std::nullopt;
  }

  std::span<const BankOperation> history_;
  std::optional<std::uint32_t> opening_;
  std::int64_t total_ = 0;
  std::size_t accounts_ = 0;
  absl::flat_hash_map<std::int64_t, std::uint32_t> transfers_;  // Transfer number to history index.
  absl::flat_hash_map<Change, std::int64_t> revisions_;         // Observed revision of each change.
  Analysis analysis_;
};

}  // namespace

Analysis CheckBank(std::span<const BankOperation> history) { return BankChecker(history).Check(); }

}  // namespace cairn::jepsen
