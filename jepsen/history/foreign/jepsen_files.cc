#include "jepsen/history/foreign/jepsen_files.h"

#include <absl/status/status.h>
#include <fmt/format.h>

#include <optional>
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

std::optional<KeyCall> CallOfFunction(std::string_view f) {
  if (f == "read" || f == "get") return KeyCall::kGet;
  if (f == "write" || f == "put" || f == "delete") return KeyCall::kPut;
  if (f == "cas") return KeyCall::kCas;
  if (f == "append") return KeyCall::kAppend;
  return std::nullopt;
}

TextId IdOf(const EdnValue& value, TextPool& texts) {
  if (value.kind == EdnValue::Kind::kNil) return kNoText;
  return texts.IdOf(TextOf(value));
}

// Converts the invocation, without the result.
absl::StatusOr<KeyOperation> InvocationOf(const JepsenCall& call, JepsenModel model, TextPool& texts) {
  const std::optional<KeyCall> kind = CallOfFunction(call.f);
  if (!kind.has_value())
    return absl::InvalidArgumentError(fmt::format("\"{}\" is not a known operation", call.f));
  KeyOperation operation{
      .start = call.start, .process = call.process, .key = texts.IdOf(call.key), .call = *kind};
  if (kind == KeyCall::kCas) {
    if (!call.argument.IsPair()) return absl::InvalidArgumentError("a cas has to name two values");
    operation.from = IdOf(call.argument.items[0], texts);
    operation.value = IdOf(call.argument.items[1], texts);
  } else if (kind != KeyCall::kGet && call.f != "delete") {
    operation.value = IdOf(call.argument, texts);
    if (operation.value == kNoText && model == JepsenModel::kAppend) {
      return absl::InvalidArgumentError("it writes nothing");
    }
  }
  return operation;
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
  if (call.outcome == CallOutcome::kFail) {
    // A CAS that found another value fails with its pair; a rejected one fails with an error.
    const bool found_another = model == JepsenModel::kEtcdRegister && operation.call == KeyCall::kCas &&
                               call.result.IsPair() && !call.error;
    if (!found_another) return absl::OkStatus();
    operation.applied = false;
  } else if (reads) {
    operation.value = IdOf(call.result, history.texts);
    if (operation.value == kNoText) {
      if (model == JepsenModel::kCasRegister) return absl::OkStatus();
      operation.value = history.initial;  // Nothing was written yet.
    }
  }
  history.operations.push_back(operation);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<KeyHistory> ReadJepsen(const std::string& path, HistoryFormat format,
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
  CAIRN_RETURN_IF_ERROR(Annotate(shape.CheckValues(), path));
  if (!model.has_value()) {
    const absl::StatusOr<JepsenModel> shown = shape.model();
    CAIRN_RETURN_IF_ERROR(Annotate(shown.status(), path));
    const bool of_etcd = format == HistoryFormat::kJepsenLog && *shown == JepsenModel::kCasRegister;
    model = of_etcd ? JepsenModel::kEtcdRegister : *shown;
  }
  KeyHistory history;
  if (model == JepsenModel::kCasRegister) history.initial = history.texts.IdOf("0");
  if (model == JepsenModel::kAppend) history.initial = history.texts.IdOf("");
  JepsenCalls calls(shape);
  CAIRN_RETURN_IF_ERROR(ReadJepsenEvents(path, format, [&](JepsenEvent event) -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<JepsenCall> call, calls.Add(std::move(event)));
    return call.has_value() ? Add(*call, *model, history) : absl::OkStatus();
  }));
  for (const JepsenCall& call : std::move(calls).TakePending())
    CAIRN_RETURN_IF_ERROR(Add(call, *model, history));
  return history;
}

}  // namespace cairn::jepsen
