#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/limits/shared_limit.h"
#include "kv/model/message_writer.h"
#include "kv/model/range.h"
#include "kv/model/revision.h"
#include "proto/etcd/rpc_fwd.h"

namespace cairn::kv {

// One Watch RPC without its transport, which passes requests in and pulls encoded WatchResponses out. A slow
// client's backlog is a cursor, not a queue, so a stream holds only its watches and one response.
//
// Calls must not overlap. Destroy the stream after the RPC and before the hub. The destructor waits for a
// running `wake`, so do not hold a lock that `wake` takes.
class WatchStream {
 public:
  virtual ~WatchStream() = default;

  // The client whose share of the memory for watches this stream uses. Its text must outlive the stream.
  virtual void SetHolder(const Holder& holder) = 0;
  virtual void Handle(const etcdserverpb::WatchRequest& request) = 0;

  // Returns the next response. After nullopt, and for a new stream, `wake` is called once when there may be
  // one. May read the store. The work is bounded: after a long fruitless scan it calls `wake` itself and
  // returns nullopt.
  virtual std::optional<EncodedMessage> Take() = 0;

  // For a stream that is about to end. Queues a progress notification for each watch whose client would
  // otherwise resume from a compacted revision, although it has missed nothing.
  virtual void QueueResumePoints() = 0;

  // The number of queued responses without events. Take() may return nullopt even if there are some.
  [[nodiscard]] virtual std::size_t responses_waiting() const = 0;

  struct Lag {
    std::string_view key;  // The start of the watched range. Valid until the next call.
    std::uint64_t revisions = 0;
  };
  // The watches that have waited longest to send, up to a few dozen.
  [[nodiscard]] virtual std::vector<Lag> Lags() const = 0;

  // Called when a watch is created, and between reading and sending each response. An error cancels the
  // watch, with its message as the reason.
  using Authorizer = std::function<absl::Status(const KeyRange&)>;
  virtual void SetAuthorizer(Authorizer authorizer) = 0;
  // Authorizes every watch again, including idle ones. Call Take() afterwards.
  virtual void Reauthorize() = 0;

  // Returns the last revision whose events in a range the client must not see, or 0. A watch that starts
  // there or earlier is cancelled as compacted.
  using HiddenHistory = std::function<Revision(const KeyRange&)>;
  virtual void SetHiddenHistory(HiddenHistory hidden_through) = 0;

  // Asked before each step for a watch that is behind, under the hub's lock. If it returns false, Take()
  // returns nullopt, and the caller must repeat it later without waiting for `wake`.
  using CatchUpGate = std::function<bool()>;
  virtual void SetCatchUpGate(CatchUpGate gate) = 0;

  // As in etcd, a watch that starts in the future makes the stream drop progress requests. This lifts that
  // for later watches, for a client that ignores progress from before a watch's start.
  virtual void AllowProgressBeforeStart() = 0;
};

// Guards a stream's wake callback: once Close() returns, it is not running and never runs again. Calls are
// serialized and hold no lock. Thread-safe; shared by the stream and the threads that wake it.
class WakeGate {
 public:
  explicit WakeGate(absl::AnyInvocable<void()> wake) : wake_(std::move(wake)) {}

  void Call() {
    absl::MutexLock lock(&mu_);
    ++pending_calls_;
    if (calling_) return;  // The thread already in the callback repeats it.
    calling_ = true;
    while (pending_calls_ > 0 && !closed_) {
      --pending_calls_;
      mu_.Unlock();
      wake_();
      mu_.Lock();
    }
    calling_ = false;
  }

  // Waits for a call in flight. Must not be called by the callback.
  void Close() {
    absl::MutexLock lock(&mu_);
    closed_ = true;
    mu_.Await(absl::Condition(+[](bool* calling) { return !*calling; }, &calling_));
  }

 private:
  absl::Mutex mu_;
  int pending_calls_ ABSL_GUARDED_BY(mu_) = 0;
  bool calling_ ABSL_GUARDED_BY(mu_) = false;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  absl::AnyInvocable<void()> wake_;  // Called by the thread that set calling_.
};

}  // namespace cairn::kv
