#pragma once

#include <atomic>
#include <chrono>
#include <coroutine>
#include <memory>
#include <utility>

#include "kv/api/backend/backend.h"
#include "kv/api/protocol/call_stream.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/rpc/completion_pacer.h"
#include "kv/apply/kv_result.h"
#include "kv/telemetry/trace/request.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {

// The data that the stages of a unary call share.
struct CallState {
  // Fails if the client has cancelled or its deadline has passed. Any thread, while the call waits.
  [[nodiscard]] absl::Status CheckCancelled() const {
    if (cancelled) return RequestCanceled();
    return deadline <= std::chrono::steady_clock::now() ? DeadlinePassed() : absl::OkStatus();
  }

  Backend& backend;
  const CallContext& context;
  Bytes request;  // The encoded request, until it is freed.
  const std::size_t request_size = request.view.size();
  const Method& method = *context.method;
  const ClientMetadata& metadata = context.metadata;
  const std::chrono::steady_clock::time_point deadline = context.deadline;
  const std::chrono::steady_clock::time_point began = std::chrono::steady_clock::now();
  SessionSequence session = {};  // Set by CallAdmission.

  raft::Flow flow = {};  // Until the call is authenticated, with the last user of its connection.
  std::atomic<bool> cancelled{false};
  bool waited_for_start = false;
  bool proposed_as_caller = false;  // If so, the applier checks the caller's permissions.
  trace::RequestMilestones progress = {};
  std::unique_ptr<KvResult> result = nullptr;  // From the last proposal or worker job.
  ResponseReservation share;                   // Accounts for the response's memory until it is sent.
  SpaceAccount::Claim disk_claim = {};
};

// Suspends a unary call and resumes it on its poller. An operation may start, and even call Wake(), before
// the call suspends, because the poller handles one event at a time.
class CallWaiter final : private Completion {
 public:
  // An operation in flight. It must be awaited at once, and yields the operation's error or else that of
  // CallState::CheckCancelled().
  struct [[nodiscard]] Awaitable {
    Awaitable IgnoreCancellation() const { return {waiter, failed, false}; }

    [[nodiscard]] bool await_ready() const { return failed; }
    void await_suspend(std::coroutine_handle<> handle) const { waiter->suspended_ = handle; }
    absl::Status await_resume() const {
      return check_cancelled && waiter->status_.ok() ? waiter->call_.CheckCancelled() : waiter->status_;
    }

    CallWaiter* waiter;
    bool failed;
    bool check_cancelled;
  };

  // With a `pacer`, a woken call queues there before it resumes.
  CallWaiter(CallState& call, CompletionQueue& completions, CompletionPacer* pacer)
      : call_(call), completions_(completions), pacer_(pacer) {}

  // Each Wait() needs exactly one Wake(), from any thread.
  Awaitable Wait() { return {this, false, true}; }
  void Wake(absl::Status status, std::unique_ptr<KvResult> result = nullptr) {
    status_ = std::move(status);
    call_.result = std::move(result);
    completions_.Push(*this);
  }
  // Waits only for the turn of the call's flow.
  Awaitable Yield() {
    Wake(absl::OkStatus());
    return Wait();
  }
  // Replaces Wait() for an operation that could not start.
  Awaitable Fail(absl::Status status) {
    status_ = std::move(status);
    return {this, true, false};
  }

 private:
  void OnCompletion() override {
    CAIRN_ASSERT(suspended_ != nullptr, "woken without waiting");
    if (call_.result != nullptr) call_.share.MergeFrom(call_.result->reservation);
    if (pacer_ != nullptr && !std::exchange(in_pacer_, true)) return pacer_->Deliver(call_.flow, *this);
    in_pacer_ = false;
    if (call_.progress.confirmed && !call_.progress.resumed) call_.progress.resumed = trace::Clock::now();
    std::exchange(suspended_, nullptr).resume();
  }

  CallState& call_;
  CompletionQueue& completions_;
  CompletionPacer* const pacer_;
  bool in_pacer_ = false;
  std::coroutine_handle<> suspended_;
  absl::Status status_;
};

using Awaitable = CallWaiter::Awaitable;

}  // namespace cairn::kv::api
