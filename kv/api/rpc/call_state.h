#pragma once

#include <atomic>
#include <chrono>
#include <memory>

#include "kv/api/backend/backend.h"
#include "kv/api/protocol/call_stream.h"
#include "kv/api/protocol/errors.h"
#include "kv/apply/kv_result.h"
#include "kv/telemetry/trace/request.h"

namespace cairn::kv::api {

// The data that the stages of a unary call share.
struct CallState {
  [[nodiscard]] const MethodInfo& info() const { return Methods()[method]; }
  // Fails if the client has cancelled or its deadline has passed. Any thread, while the call waits.
  [[nodiscard]] absl::Status CheckCancelled() const {
    if (cancelled) return RequestCanceled();
    return deadline <= std::chrono::steady_clock::now() ? DeadlinePassed() : absl::OkStatus();
  }

  Backend& backend;
  const CallContext& context;
  Bytes request;  // The encoded request, until it is freed.
  const std::size_t request_size = request.view.size();
  const MethodIndex method = context.method;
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
};

}  // namespace cairn::kv::api
