#include "jepsen/history/foreign/jepsen_keys.h"

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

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

}  // namespace

bool IsSingleKeyModel(JepsenModel model) {
  return model == JepsenModel::kEtcdRegister || model == JepsenModel::kCasRegister ||
         model == JepsenModel::kVersionedRegister || model == JepsenModel::kAppend ||
         model == JepsenModel::kMutex;
}

KeyHistory KeyHistoryOf(JepsenModel model) {
  KeyHistory history;
  if (model == JepsenModel::kCasRegister) history.initial = history.texts.IdOf("0");
  if (model == JepsenModel::kAppend) history.initial = history.texts.IdOf("");
  if (model == JepsenModel::kMutex) history.initial = history.texts.IdOf(kFree);
  return history;
}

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

}  // namespace cairn::jepsen
