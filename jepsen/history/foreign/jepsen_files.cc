#include "jepsen/history/foreign/jepsen_files.h"

#include <absl/status/status.h>
#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "jepsen/history/foreign/jepsen_calls.h"
#include "jepsen/history/foreign/jepsen_events.h"
#include "jepsen/history/key_history.h"
#include "jepsen/history/operation.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::string_view kFree = "free";
constexpr std::string_view kHeld = "held";

std::optional<KeyCall> CallOfFunction(std::string_view f) {
  if (f == "read" || f == "get") return KeyCall::kGet;
  if (f == "write" || f == "put" || f == "delete") return KeyCall::kPut;
  if (f == "cas" || f == "acquire" || f == "release") return KeyCall::kCas;
  if (f == "append") return KeyCall::kAppend;
  return std::nullopt;
}

TextId IdOf(const EdnValue& value, TextPool& texts) {
  if (value.kind == EdnValue::Kind::kNil) return kNoText;
  return texts.IdOf(TextOf(value));
}

// Extracts the value from [version value].
const EdnValue& WithoutVersion(const EdnValue& value, JepsenModel model) {
  return model == JepsenModel::kVersionedRegister && value.IsPair() ? value.items[1] : value;
}

std::int32_t VersionIn(const EdnValue& value, JepsenModel model) {
  std::int32_t version = KeyOperation::kNotReported;
  if (model != JepsenModel::kVersionedRegister || !value.IsPair()) return version;
  const std::string& text = value.items[0].text;
  std::from_chars(text.data(), text.data() + text.size(), version);
  return version;
}

// Converts the invocation, without the result.
absl::StatusOr<KeyOperation> InvocationOf(const JepsenCall& call, JepsenModel model, TextPool& texts) {
  const EdnValue& argument = WithoutVersion(call.argument, model);
  const std::optional<KeyCall> kind = CallOfFunction(call.f);
  if (!kind.has_value())
    return absl::InvalidArgumentError(fmt::format("\"{}\" is not a known operation", call.f));
  KeyOperation operation{
      .start = call.start, .process = call.process, .key = texts.IdOf(call.key), .call = *kind};
  if (model == JepsenModel::kMutex) {
    const bool takes = call.f == "acquire";
    operation.from = texts.IdOf(takes ? kFree : kHeld);
    operation.value = texts.IdOf(takes ? kHeld : kFree);
  } else if (kind == KeyCall::kCas) {
    if (!argument.IsPair()) return absl::InvalidArgumentError("a cas has to name two values");
    operation.from = IdOf(argument.items[0], texts);
    operation.value = IdOf(argument.items[1], texts);
  } else if (kind != KeyCall::kGet && call.f != "delete") {
    operation.value = IdOf(argument, texts);
    if (operation.value == kNoText && model == JepsenModel::kAppend) {
      return absl::InvalidArgumentError("it writes nothing");
    }
  }
  return operation;
}

// Whether each call of the model accesses one key, so that it converts to a KeyOperation.
bool IsSingleKeyModel(JepsenModel model) {
  return model == JepsenModel::kEtcdRegister || model == JepsenModel::kCasRegister ||
         model == JepsenModel::kVersionedRegister || model == JepsenModel::kAppend ||
         model == JepsenModel::kMutex;
}

// An empty history with the model's initial value. REQUIRES: IsSingleKeyModel(model).
KeyHistory KeyHistoryOf(JepsenModel model) {
  KeyHistory history;
  if (model == JepsenModel::kCasRegister) history.initial = history.texts.IdOf("0");
  if (model == JepsenModel::kAppend) history.initial = history.texts.IdOf("");
  if (model == JepsenModel::kMutex) history.initial = history.texts.IdOf(kFree);
  return history;
}

// Converts and appends the call, unless it cannot affect the check.
absl::Status Add(const JepsenCall& call, JepsenModel model, KeyHistory& history) {
  CAIRN_ASSIGN_OR_RETURN(KeyOperation operation, InvocationOf(call, model, history.texts));
  const bool reads = operation.call == KeyCall::kGet;
  if (call.outcome == CallOutcome::kUnknown) {
    if (!reads) history.operations.push_back(operation);
    return absl::OkStatus();
  }
  operation.end = *call.end;
  operation.known = true;
  operation.applied = !reads;
  operation.version = VersionIn(call.result, model);
  if (call.outcome == CallOutcome::kFail) {
    // A CAS that found another value fails with its pair; a rejected one fails with an error.
    const bool found_another = model == JepsenModel::kEtcdRegister && operation.call == KeyCall::kCas &&
                               call.result.IsPair() && !call.error;
    if (!found_another) return absl::OkStatus();
    operation.applied = false;
  } else if (reads) {
    operation.value = IdOf(WithoutVersion(call.result, model), history.texts);
    if (operation.value == kNoText) {
      if (model == JepsenModel::kCasRegister || model == JepsenModel::kVersionedRegister)
        return absl::OkStatus();
      operation.value = history.initial;  // Nothing was written yet.
    }
  }
  history.operations.push_back(operation);
  return absl::OkStatus();
}

// Converts Jepsen's set, queue, bank and transaction calls to a History (docs/formats/history.md).
class JepsenRecords {
 public:
  explicit JepsenRecords(JepsenModel model);

  // Rejects a call that does not fit the model.
  absl::Status Add(const JepsenCall& call);

  History Finish() &&;

 private:
  absl::Status AddTransaction(const JepsenCall& call, nlohmann::json& fields);

  const JepsenModel model_;
  History history_;
  std::set<std::string> registers_;  // Initialized to 0 under kCasRegisterTxns.
};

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

// Passes each call to `take`, incomplete ones last.
template <typename Take>
absl::Status ForEachCall(const std::string& path, HistoryFormat format, const JepsenShape& shape, Take take) {
  JepsenCalls calls(shape);
  CAIRN_RETURN_IF_ERROR(ReadJepsenEvents(path, format, [&](JepsenEvent event) -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<JepsenCall> call, calls.Add(std::move(event)));
    return call.has_value() ? take(*call) : absl::OkStatus();
  }));
  for (const JepsenCall& call : std::move(calls).TakePending()) CAIRN_RETURN_IF_ERROR(take(call));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<JepsenHistory> ReadJepsen(const std::string& path, HistoryFormat format,
                                         std::optional<JepsenModel> model) {
  // Two passes: inferring the model needs the whole history, which may be too large to keep as text.
  JepsenShape shape;
  CAIRN_RETURN_IF_ERROR(ReadJepsenEvents(path, format, [&shape](const JepsenEvent& event) {
    shape.Observe(event);
    return absl::OkStatus();
  }));
  if (format == HistoryFormat::kJepsenLog && shape.is_empty()) {
    return absl::InvalidArgumentError(fmt::format("{} has no operation in it", path));
  }
  if (!model.has_value()) {
    const absl::StatusOr<JepsenModel> shown = shape.model();
    if (!shown.ok())
      return absl::InvalidArgumentError(fmt::format("{}: {}", path, MessageOf(shown.status())));
    const bool of_etcd = format == HistoryFormat::kJepsenLog && *shown == JepsenModel::kCasRegister;
    model = of_etcd ? JepsenModel::kEtcdRegister : *shown;
  }
  if (IsSingleKeyModel(*model)) {
    KeyHistory history = KeyHistoryOf(*model);
    CAIRN_RETURN_IF_ERROR(
        ForEachCall(path, format, shape, [&](const JepsenCall& call) { return Add(call, *model, history); }));
    return history;
  }
  JepsenRecords records(*model);
  CAIRN_RETURN_IF_ERROR(
      ForEachCall(path, format, shape, [&records](const JepsenCall& call) { return records.Add(call); }));
  return std::move(records).Finish();
}

}  // namespace cairn::jepsen
