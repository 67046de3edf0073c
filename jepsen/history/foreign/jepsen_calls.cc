#include "jepsen/history/foreign/jepsen_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "raft/base/status.h"

namespace cairn::jepsen {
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
