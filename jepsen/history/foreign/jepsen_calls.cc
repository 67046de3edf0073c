#include "jepsen/history/foreign/jepsen_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <initializer_list>
#include <utility>

#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using Kind = EdnValue::Kind;

constexpr std::array<std::pair<std::string_view, JepsenModel>, 11> kNames = {{
    {"etcd-register", JepsenModel::kEtcdRegister},
    {"cas-register-0", JepsenModel::kCasRegister},
    {"versioned-register", JepsenModel::kVersionedRegister},
    {"kv-append", JepsenModel::kAppend},
    {"mutex", JepsenModel::kMutex},
    {"set", JepsenModel::kSet},
    {"unordered-queue", JepsenModel::kQueue},
    {"bank", JepsenModel::kBank},
    {"list-append", JepsenModel::kListAppend},
    {"rw-register", JepsenModel::kRegisterTxns},
    {"multi-register-0", JepsenModel::kCasRegisterTxns},
}};

}  // namespace

std::optional<JepsenModel> JepsenModelNamed(std::string_view name) {
  for (const auto& [known, model] : kNames) {
    if (known == name) return model;
  }
  return std::nullopt;
}

void JepsenShape::Observe(const JepsenEvent& event) {
  if (event.type != "invoke") {
    ++completions_;
    if (event.f == "read" && event.type == "ok") {
      const EdnValue& value = has_tuples() && event.value.IsPair() ? event.value.items[1] : event.value;
      reads_lists_ = reads_lists_ || value.kind == Kind::kList;
    }
  } else {
    has_invocations_ = true;
    tuples_ = tuples_ && event.value.IsPair();
    // In a tuple the key precedes the argument: [k nil], or [k [from to]].
    if (tuples_ && event.f != "write" && event.f != "add") {
      const EdnValue& argument = event.value.items[1];
      versions_ =
          versions_ || (event.f == "read" && argument.IsPair() && argument.items[0].kind == Kind::kNil);
      needs_key_ = needs_key_ || (event.f == "cas" ? argument.IsPair() : argument.kind == Kind::kNil);
    }
  }
  if (event.f == "txn") {
    ObserveTransaction(event.value);
  } else {
    f_.insert(event.f);
  }
}

void JepsenShape::ObserveTransaction(const EdnValue& ops) {
  for (const EdnValue& op : ops.items) {
    f_.insert("txn " + (op.items.empty() ? ToEdn(op) : op.items[0].text));
  }
}

absl::StatusOr<JepsenModel> JepsenShape::model() const {
  const auto only = [this](std::initializer_list<std::string_view> names) {
    return std::all_of(f_.begin(), f_.end(), [names](const std::string& f) {
      return std::find(names.begin(), names.end(), f) != names.end();
    });
  };
  if (only({"add", "read"}) && reads_lists_ && !versions_) return JepsenModel::kSet;
  if (only({"read", "write", "cas"}) && versions_) return JepsenModel::kVersionedRegister;
  if (only({"read", "write", "cas", "delete"})) return JepsenModel::kCasRegister;
  if (only({"get", "put", "append"})) return JepsenModel::kAppend;
  if (only({"get", "put", "cas", "delete"})) return JepsenModel::kCasRegister;
  if (only({"acquire", "release"})) return JepsenModel::kMutex;
  if (only({"enqueue", "dequeue", "drain"})) return JepsenModel::kQueue;
  if (only({"transfer", "read"})) return JepsenModel::kBank;
  if (only({"txn r", "txn w"})) return JepsenModel::kRegisterTxns;
  if (only({"txn r", "txn append"})) return JepsenModel::kListAppend;
  if (only({"txn read", "txn write"})) return JepsenModel::kCasRegisterTxns;
  return absl::InvalidArgumentError(
      fmt::format("no model fits a history of {}; supported are registers (read, write, cas, "
                  "delete), texts (get, put, append), a mutex (acquire, release), sets (add, read), a bank "
                  "(transfer, read), queues (enqueue, "
                  "dequeue, drain) and transactions (txn) of [:r :w] or [:r :append]",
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
