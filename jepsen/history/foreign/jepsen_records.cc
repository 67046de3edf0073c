#include "jepsen/history/foreign/jepsen_records.h"

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <utility>

#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using Json = nlohmann::json;
using Kind = EdnValue::Kind;

Json TextOrNull(const EdnValue& value) { return value.kind == Kind::kNil ? Json() : Json(TextOf(value)); }

absl::StatusOr<std::int64_t> IntegerOf(const EdnValue& value) {
  std::int64_t integer = 0;
  const char* const end = value.text.data() + value.text.size();
  const auto [rest, error] = std::from_chars(value.text.data(), end, integer);
  if (value.kind == Kind::kAtom && error == std::errc() && rest == end) return integer;
  return absl::InvalidArgumentError(fmt::format("an element has to be an integer, not {}", ToEdn(value)));
}

absl::StatusOr<Json> IntegersOf(const EdnValue& list) {
  Json integers = Json::array();
  for (const EdnValue& item : list.items) {
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t integer, IntegerOf(item));
    integers.push_back(integer);
  }
  return integers;
}

// The elements enqueued or dequeued. A drain returns a list, and a dequeue from an empty queue nil.
Json ElementsOf(const JepsenCall& call) {
  Json elements = Json::array();
  const EdnValue& value = call.f == "enqueue" ? call.argument : call.result;
  if (call.f == "drain") {
    for (const EdnValue& element : value.items) elements.push_back(TextOf(element));
  } else if (value.kind != Kind::kNil) {
    elements.push_back(TextOf(value));
  }
  return elements;
}

// Parses {account balance, ...}; a deleted account is nil.
absl::StatusOr<Json> BalancesOf(const EdnValue& accounts) {
  if (accounts.kind != Kind::kMap)
    return absl::InvalidArgumentError("a read has to show accounts: {0 10, 1 5}");
  Json balances = Json::array();
  for (std::size_t i = 1; i < accounts.items.size(); i += 2) {
    if (accounts.items[i].kind == Kind::kNil) continue;
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t balance, IntegerOf(accounts.items[i]));
    balances.push_back(balance);
  }
  return balances;
}

std::string_view WorkloadOf(JepsenModel model) {
  if (model == JepsenModel::kSet) return "sets";
  if (model == JepsenModel::kQueue) return "queue";
  if (model == JepsenModel::kBank) return "balances";
  return model == JepsenModel::kListAppend ? "list-append" : "rw-register";
}

}  // namespace

JepsenRecords::JepsenRecords(JepsenModel model) : model_(model) {
  history_.header.workload = WorkloadOf(model);
}

absl::Status JepsenRecords::Add(const JepsenCall& call) {
  Operation operation{
      .process = call.process, .f = call.f, .start = call.start, .end = call.end, .outcome = call.outcome};
  if (model_ == JepsenModel::kQueue) {
    operation.fields = {{"queue", call.key}, {"elements", ElementsOf(call)}};
  } else if (model_ == JepsenModel::kBank) {
    if (call.f == "read" && call.outcome == CallOutcome::kOk) {
      CAIRN_ASSIGN_OR_RETURN(operation.fields["balances"], BalancesOf(call.result));
    }
  } else if (model_ != JepsenModel::kSet) {
    CAIRN_RETURN_IF_ERROR(AddTransaction(call, operation.fields));
  } else {
    operation.fields["set"] = call.key;
    if (call.f == "add") {
      CAIRN_ASSIGN_OR_RETURN(operation.fields["element"], IntegerOf(call.argument));
    } else if (call.outcome == CallOutcome::kOk) {
      CAIRN_ASSIGN_OR_RETURN(operation.fields["elements"], IntegersOf(call.result));
    }
  }
  history_.operations.push_back(std::move(operation));
  return absl::OkStatus();
}

absl::Status JepsenRecords::AddTransaction(const JepsenCall& call, Json& fields) {
  const bool completed = call.outcome == CallOutcome::kOk;
  Json& ops = fields["ops"] = Json::array();
  for (const EdnValue& op : (completed ? call.result : call.argument).items) {
    if (op.kind != Kind::kList || op.items.size() != 3) {
      return absl::InvalidArgumentError(
          fmt::format("{} is not a transaction step: [:r key value]", ToEdn(op)));
    }
    const std::string& f = op.items[0].text;
    const EdnValue& value = op.items[2];
    const std::string key = TextOf(op.items[1]);
    registers_.insert(key);
    if (f == "append") {
      CAIRN_ASSIGN_OR_RETURN(const std::int64_t element, IntegerOf(value));
      ops.push_back({"append", key, element});
    } else if (f == "w" || f == "write") {
      ops.push_back({"write", key, TextOrNull(value)});
    } else if (f != "r" && f != "read") {
      return absl::InvalidArgumentError(fmt::format("\"{}\" is not a known transaction step", f));
    } else if (model_ == JepsenModel::kListAppend) {
      CAIRN_ASSIGN_OR_RETURN(const Json list, IntegersOf(value));
      ops.push_back({"read", key, completed ? list : Json()});
    } else if (model_ == JepsenModel::kRegisterTxns || value.kind != Kind::kNil) {
      ops.push_back({"read", key, completed ? TextOrNull(value) : Json()});
    }
  }
  return absl::OkStatus();
}

History JepsenRecords::Finish() && {
  if (model_ == JepsenModel::kCasRegisterTxns) {
    // One initial write per register, so that the registers stay independent.
    for (const std::string& key : registers_) {
      history_.operations.push_back(
          {.f = "txn", .end = 0, .outcome = CallOutcome::kOk, .fields = {{"ops", {{"write", key, "0"}}}}});
    }
  }
  return std::move(history_);
}

}  // namespace cairn::jepsen
