#include "jepsen/run/cutover_request.h"

#include <grpcpp/client_context.h>

#include <chrono>
#include <memory>

#include "cairn/follow.grpc.pb.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::seconds kCutoverCallTimeout{5};
constexpr std::chrono::milliseconds kCutoverCallInterval{100};

}  // namespace

CutoverRequest::State CutoverRequest::state() const {
  const absl::MutexLock lock(&mu_);
  return state_;
}

void CutoverRequest::Loop(std::size_t node, const std::stop_token& stop) {
  const auto finished = [&] { return stop.stop_requested() || interrupted || state().ended; };
  while (!finished()) {
    if (!Ask(node % cluster_.size(), stop)) ++node;
    PollUntil(kCutoverCallInterval, finished);
  }
}

bool CutoverRequest::Ask(std::size_t node, const std::stop_token& stop) {
  using Stub = v1::Migration::Stub;
  Stub stub(cluster_.client().endpoints().channel(node));
  v1::MigrationStatus response;
  const auto call = [&](auto method) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kCutoverCallTimeout);
    const std::stop_callback cancel(stop, [&] { context.TryCancel(); });
    return (stub.*method)(&context, v1::MigrationRequest(), &response);
  };
  const grpc::Status status = call(kind_ == Kind::kAbort ? &Stub::Abort : &Stub::Cutover);
  const bool too_late = kind_ == Kind::kAbort &&
                        status.error_code() == grpc::StatusCode::FAILED_PRECONDITION &&
                        call(&Stub::Status).ok() && response.phase() >= v1::MigrationStatus::FINISHING;
  const absl::MutexLock lock(&mu_);
  if (!status.ok() && !too_late) {
    state_.last_response = status.error_message();
    return false;
  }
  response.clear_header();
  const bool complete = response.phase() == v1::MigrationStatus::COMPLETE;
  state_ = {
      .accepted = true,
      .ended = complete || (kind_ == Kind::kAbort && response.phase() == v1::MigrationStatus::FOLLOWING),
      .complete = complete,
      .last_response = response.ShortDebugString()};
  return true;
}

}  // namespace cairn::jepsen
