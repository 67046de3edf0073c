#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <functional>
#include <optional>
#include <stop_token>

#include "kv/client/session.h"

namespace cairn::kv::client {

// Options for calls that block until another client acts.
struct WaitOptions {
  // Lets another thread end the wait.
  std::stop_token cancel = {};
  // Unset: no limit. With zero, a lock or a campaign only tries.
  std::optional<std::chrono::milliseconds> timeout = {};
  // For each RPC during the wait.
  CallOptions call = {};
  // Gets the key that a lock or a campaign waits for, when the wait begins and when it finds another one.
  std::function<void(const mvccpb::KeyValue& holder)> on_wait = {};
};

// The deadline and cancellation state of a running wait. Thread-safe.
class Wait {
 public:
  // The wait also ends if `session` is lost. The session must outlive it.
  explicit Wait(WaitOptions options, const Session* session = nullptr);

  // OK to keep waiting; otherwise Cancelled, DeadlineExceeded or Session::status().
  absl::Status WhyToStop() const;
  // The remaining time, at most an hour.
  std::chrono::milliseconds Left() const;
  // Call options whose timeout is capped at the remaining time.
  CallOptions call() const;

  std::stop_token cancelled() const { return options_.cancel; }
  // Never signalled if there is no session.
  std::stop_token lost() const { return session_ == nullptr ? std::stop_token() : session_->lost(); }

 private:
  const WaitOptions options_;
  const Session* const session_;
  const std::optional<SteadyTime> deadline_;
};

enum class WatchNext { kGoOn, kDone };
// Handles one event. An error ends the watch.
using OnWatchEvent = absl::FunctionRef<absl::StatusOr<WatchNext>(const pb::ResponseHeader& header,
                                                                 const mvccpb::Event& event)>;

// Passes events to `on_event` until it returns kDone. Also returns OK if the history was compacted or
// the store is another one; the caller must then reread the current state. Errors come from the watch,
// `on_event` or WhyToStop().
absl::Status WatchUntilDone(Client& client, WatchOptions options, const Wait& wait, OnWatchEvent on_event);

}  // namespace cairn::kv::client
