#include "kv/client/silence_monitor.h"

#include <algorithm>

#include "kv/client/login.h"
#include "kv/client/proto.h"
#include "kv/client/require_leader.h"

namespace cairn::kv::client {

grpc::Status Probe(Endpoints& endpoints, std::size_t endpoint, bool linearizable,
                   std::chrono::milliseconds timeout, grpc::ClientContext& context) {
  context.set_deadline(std::chrono::system_clock::now() + timeout);
  RequireLeader(context);
  pb::MemberListRequest request;
  request.set_linearizable(linearizable);
  pb::MemberListResponse response;
  return pb::Cluster::NewStub(endpoints.channel(endpoint))->MemberList(&context, request, &response);
}

SilenceMonitor::~SilenceMonitor() {
  {
    const std::lock_guard lock(mu_);
    stops_ = true;
    if (probe_ != nullptr) probe_->TryCancel();
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

grpc::Status SilenceMonitor::Monitor(std::size_t endpoint, std::chrono::milliseconds limit,
                                     grpc::ClientContext& context, absl::FunctionRef<grpc::Status()> invoke) {
  std::unique_lock lock(mu_);
  const auto call = calls_.insert(calls_.end(), {.context = &context,
                                                 .endpoint = endpoint,
                                                 .limit = limit,
                                                 .probe_at = std::chrono::steady_clock::now() + limit / 2});
  if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
  if (call->probe_at < wakes_at_) wake_.notify_one();
  lock.unlock();
  grpc::Status status = invoke();
  lock.lock();
  if (call->is_cancelled && status.error_code() == grpc::StatusCode::CANCELLED)
    status = {grpc::StatusCode::DEADLINE_EXCEEDED, "the node stopped responding"};
  calls_.erase(call);
  return status;
}

void SilenceMonitor::Run() {
  // Calls that follow each other find the thread waiting for less than their limit, and need not wake it.
  constexpr std::chrono::milliseconds kLinger{500};
  std::unique_lock lock(mu_);
  for (bool was_idle = false; !stops_;) {
    const SteadyTime now = std::chrono::steady_clock::now();
    const auto next = std::ranges::min_element(calls_, {}, &Call::probe_at);
    const bool is_idle = next == calls_.end();
    if (!is_idle && next->probe_at <= now) {
      Check(next->endpoint, next->limit, lock);
      continue;
    }
    wakes_at_ = is_idle ? now + (was_idle ? std::chrono::hours(1) : kLinger) : next->probe_at;
    was_idle = wake_.wait_until(lock, wakes_at_) == std::cv_status::timeout && is_idle;
  }
}

// A member that is stalled, or has lost its leader, says so with UNAVAILABLE. Any other error is a response.
void SilenceMonitor::Check(std::size_t endpoint, std::chrono::milliseconds limit,
                           std::unique_lock<std::mutex>& lock) {
  const SteadyTime began = std::chrono::steady_clock::now();
  grpc::ClientContext context;
  probe_ = &context;
  lock.unlock();
  // Without a token, the member would record a denial.
  if (const Login::Token token = endpoints_.login().cached(); token != nullptr && !token->empty())
    context.AddMetadata("token", *token);
  const grpc::StatusCode code =
      Probe(endpoints_, endpoint, /*linearizable=*/false, limit / 2, context).error_code();
  const bool responds = code != grpc::StatusCode::UNAVAILABLE && code != grpc::StatusCode::DEADLINE_EXCEEDED;
  lock.lock();
  probe_ = nullptr;
  for (Call& call : calls_) {
    if (call.endpoint != endpoint || call.probe_at > began || (!responds && call.limit > limit)) continue;
    call.probe_at = std::chrono::steady_clock::now() + std::max(call.limit / 2, std::chrono::milliseconds(1));
    if (responds) continue;
    call.is_cancelled = true;
    call.context->TryCancel();
  }
}

}  // namespace cairn::kv::client
