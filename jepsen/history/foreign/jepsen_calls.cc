#include "jepsen/history/foreign/jepsen_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <utility>

#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using Kind = EdnValue::Kind;

// A client invokes with [nil value], since only the response has the version.
bool IsVersioned(const EdnValue& value) { return value.IsPair() && value.items[0].kind == Kind::kNil; }

}  // namespace

std::optional<JepsenModel> JepsenModelNamed(std::string_view name) {
  if (name == "etcd-register") return JepsenModel::kEtcdRegister;
  if (name == "cas-register-0") return JepsenModel::kCasRegister;
  if (name == "kv-append") return JepsenModel::kAppend;
  return std::nullopt;
}

void JepsenShape::Observe(const JepsenEvent& event) {
  f_.insert(event.f);
  const EdnValue& value = event.value;
  if (event.type != "invoke") {
    ++completions_;
    const Kind kind = has_tuples() && value.IsPair() ? value.items[1].kind : value.kind;
    if (event.f == "read" && event.type == "ok" && (kind == Kind::kList || kind == Kind::kMap))
      reads_collections_ = true;
    return;
  }
  has_invocations_ = true;
  if (event.f == "read" || event.f == "write")
    versions_ = versions_ || IsVersioned(value) || (value.IsPair() && IsVersioned(value.items[1]));
  tuples_ = tuples_ && value.IsPair();
  // In a tuple the key precedes the argument: [k nil], or [k [from to]].
  if (tuples_ && event.f != "write") {
    const EdnValue& argument = value.items[1];
    needs_key_ = needs_key_ || (event.f == "cas" ? argument.IsPair() : argument.kind == Kind::kNil);
  }
}

absl::Status JepsenShape::CheckValues() const {
  if (versions_) return absl::InvalidArgumentError("no model fits a history of [version value] pairs");
  // A register holds a collection only after a write of one.
  if (reads_collections_ && f_.size() == 1)
    return absl::InvalidArgumentError("no model fits a history that only reads sets, lists or maps");
  return absl::OkStatus();
}

absl::StatusOr<JepsenModel> JepsenShape::model() const {
  const auto only = [this](std::initializer_list<std::string_view> names) {
    return std::all_of(f_.begin(), f_.end(),
                       [names](const std::string& f) { return std::ranges::contains(names, f); });
  };
  if (only({"read", "write", "cas", "delete"})) return JepsenModel::kCasRegister;
  if (only({"get", "put", "append"})) return JepsenModel::kAppend;
  if (only({"get", "put", "cas", "delete"})) return JepsenModel::kCasRegister;
  return absl::InvalidArgumentError(
      fmt::format("no model fits a history of {}; supported are registers (read, write, cas, "
                  "delete) and texts (get, put, append)",
                  JoinText(f_, ", ")));
}

namespace {

absl::StatusOr<std::uint32_t> ProcessOf(const std::string& text) {
  if (text.empty()) return 0;  // The history does not name processes.
  std::uint32_t process = 0;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, process);
  if (error == std::errc() && rest == end) return process;
  return absl::InvalidArgumentError(fmt::format("\"{}\" is not a process number", text));
}

absl::StatusOr<CallOutcome> OutcomeOf(const std::string& type) {
  if (type == "ok") return CallOutcome::kOk;
  if (type == "fail") return CallOutcome::kFail;
  if (type == "info") return CallOutcome::kUnknown;
  return absl::InvalidArgumentError(
      fmt::format("the type is \"{}\", none of invoke, ok, fail and info", type));
}

// Splits [key value] into the event's key and value.
void SplitTuple(JepsenEvent& event) {
  if (!event.value.IsPair()) return;
  event.key = TextOf(event.value.items[0]);
  EdnValue value = std::move(event.value.items[1]);
  event.value = std::move(value);
}

}  // namespace

absl::StatusOr<std::optional<JepsenCall>> JepsenCalls::Add(JepsenEvent event) {
  time_ = std::max(time_ + 1, event.time);
  if (shape_.has_tuples()) SplitTuple(event);
  CAIRN_ASSIGN_OR_RETURN(const std::uint32_t process, ProcessOf(event.process));
  const auto waiting = open_.find(process);
  if (event.type == "invoke") {
    if (waiting != open_.end()) {
      return absl::InvalidArgumentError(
          fmt::format("process {} invokes an operation while another is in flight", process));
    }
    open_[process] = {.process = process,
                      .start = time_,
                      .f = std::move(event.f),
                      .key = std::move(event.key),
                      .argument = std::move(event.value)};
    return std::nullopt;
  }
  CAIRN_ASSIGN_OR_RETURN(const CallOutcome outcome, OutcomeOf(event.type));
  JepsenCall call{.process = process, .f = event.f, .key = std::move(event.key), .argument = event.value};
  if (waiting != open_.end()) {
    call = std::move(waiting->second);
    open_.erase(waiting);
  } else if (!shape_.only_completions()) {
    return absl::InvalidArgumentError(
        fmt::format("process {} has a response without an invocation", process));
  }
  if (event.f != call.f) {
    return absl::InvalidArgumentError(
        fmt::format("process {} has a response to \"{}\", but invoked \"{}\"", process, event.f, call.f));
  }
  // Without invocations, all operations count as concurrent.
  call.end = shape_.only_completions() ? shape_.completions() : time_;
  call.outcome = outcome;
  call.error = event.error;
  call.result = std::move(event.value);
  return call;
}

std::vector<JepsenCall> JepsenCalls::TakePending() && {
  std::vector<JepsenCall> calls;
  for (auto& [process, call] : open_) calls.push_back(std::move(call));
  return calls;
}

}  // namespace cairn::jepsen
