#include "kv/api/gateway/gateway.h"

#include <grpc/grpc.h>
#include <grpcpp/support/slice.h>
#include <pthread.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "kv/api/gateway/gateway_json.h"
#include "kv/api/gateway/gateway_paths.h"
#include "kv/api/protocol/errors.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace {

constexpr std::chrono::milliseconds kGatewayStopTimeout{500};

void RespondError(const HttpServer::Exchange& exchange, const absl::Status& status) {
  exchange.Respond({.status = HttpStatusOf(status.code()),
                    .content_type = "application/json",
                    .body = ErrorJson(status),
                    .headers = {}});
}

bool IsLegalValue(const std::string& value) {
  const grpc::Slice slice(value);
  const grpc_slice c_slice = slice.c_slice();
  const bool legal = grpc_header_nonbin_value_is_legal(c_slice) != 0;
  grpc_slice_unref(c_slice);
  return legal;
}

// Forwards only the metadata that the server reads: an arbitrary name could be reserved by HTTP/2.
std::vector<std::pair<std::string, std::string>> MetadataOf(const HttpRequest& request) {
  constexpr std::string_view kPrefix = "grpc-metadata-";
  constexpr std::array<std::string_view, 5> kNames = {"authorization", "token", "hasleader",
                                                      "client-api-version", "traceparent"};
  std::vector<std::pair<std::string, std::string>> metadata;
  for (const auto& [header, value] : request.headers) {
    std::string_view name = header;
    if (name.starts_with(kPrefix)) {
      name.remove_prefix(kPrefix.size());
    } else if (name != "authorization" && name != "traceparent") {
      continue;
    }
    if (std::find(kNames.begin(), kNames.end(), name) == kNames.end() || !IsLegalValue(value)) continue;
    metadata.emplace_back(name, value);
  }
  metadata.emplace_back(ResponseHandoff::kClientKey, request.client);
  return metadata;
}

// The server's pollers do the I/O for both ends of these calls. A polling queue would wake this thread for
// every client's I/O (raft/transport/grpc/completion_loop.h). gRPC allows a non-polling queue only with a
// channel made from a socket, and aborts otherwise.
std::unique_ptr<grpc::CompletionQueue> MakeUnpolledQueue() {
  const grpc_completion_queue_attributes attributes{GRPC_CQ_CURRENT_VERSION, GRPC_CQ_NEXT,
                                                    GRPC_CQ_NON_POLLING, nullptr};
  return std::make_unique<grpc::CompletionQueue>(
      grpc_completion_queue_create(grpc_completion_queue_factory_lookup(&attributes), &attributes, nullptr));
}

absl::Status CheckAdmission(const HttpBody& body, const HttpRequest& request, const Backend& backend) {
  if (backend.draining.load()) return errors::Stopped();
  if (!body.too_large) return absl::OkStatus();
  return MessageTooLarge(request.body_bytes, backend.options.receive_limit());
}

}  // namespace

Gateway::Gateway(Backend& backend, GatewayChannel::Connect connect)
    : backend_(backend), channel_(std::move(connect)), queue_(MakeUnpolledQueue()) {
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "cairn-gateway");
}

Gateway::~Gateway() { Stop(); }

void Gateway::Handle(const HttpRequest& request, HttpBody body, const HttpServer::Exchange& exchange) {
  const std::optional<MethodIndex> method = FindGatewayMethod(request.path);
  if (!method) return exchange.Respond({.status = 404, .body = "Not Found\n", .headers = {}});
  if (request.method != "POST") {
    return exchange.Respond({.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "POST"}}});
  }
  const absl::Status rejection = CheckAdmission(body, request, backend_);
  if (!rejection.ok()) return RespondError(exchange, rejection);
  // All calls share one gRPC connection. Each also holds a descriptor.
  if (call_count_.fetch_add(1) >= static_cast<std::size_t>(backend_.options.max_calls_per_connection)) {
    call_count_.fetch_sub(1);
    return RespondError(exchange, errors::TooManyRequests());
  }
  const GatewayCall::Id id = next_id_++;
  inbox_.Push([this, id,
               started = GatewayCall::Request{.method = *method,
                                              .body = std::move(body),
                                              .metadata = MetadataOf(request),
                                              .exchange = exchange}]() mutable {
    auto call = std::make_unique<GatewayCall>(*this, id, std::move(started));
    calls_.emplace(id, std::move(call)).first->second->Begin();
  });
  // After the push, so that the call exists when a disconnect cancels it.
  exchange.TakeOver(MakeCallback(id, &GatewayCall::Cancel));
}

absl::AnyInvocable<void()> Gateway::MakeCallback(GatewayCall::Id id, void (GatewayCall::*method)()) {
  return [this, id, method] {
    inbox_.Push([this, id, method] {
      const auto found = calls_.find(id);
      if (found != calls_.end()) (found->second.get()->*method)();
    });
  };
}

void Gateway::DestroyCall(GatewayCall::Id id) {
  calls_.erase(id);
  call_count_.fetch_sub(1);
}

void Gateway::RequestReadSlot(GatewayCall::Id id) {
  read_slot_waiters_.push_back(id);
  if (!read_slot_holder_) ReleaseReadSlot();
}

void Gateway::ReleaseReadSlot() {
  read_slot_holder_.reset();
  if (read_slot_waiters_.empty()) return;
  read_slot_holder_ = read_slot_waiters_.front();
  read_slot_waiters_.pop_front();
  calls_.at(*read_slot_holder_)->ReadResponse();
}

bool Gateway::CancelReadSlotRequest(GatewayCall::Id id) { return std::erase(read_slot_waiters_, id) > 0; }

void Gateway::Stop() {
  if (!thread_.joinable()) return;
  inbox_.Push([this] { cancel_at_ = std::chrono::steady_clock::now() + kGatewayStopTimeout; });
  thread_.join();
}

void Gateway::Run() {
  for (;;) {
    void* tag = nullptr;
    bool ok = false;
    const gpr_timespec deadline =
        cancel_at_ ? gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(20, GPR_TIMESPAN))
                   : gpr_inf_future(GPR_CLOCK_MONOTONIC);
    switch (queue_->AsyncNext(&tag, &ok, deadline)) {
      case grpc::CompletionQueue::SHUTDOWN:
        return;
      case grpc::CompletionQueue::GOT_EVENT:
        static_cast<raft::CompletionTag*>(tag)->Complete(ok);
        break;
      case grpc::CompletionQueue::TIMEOUT:
        break;
    }
    if (cancel_at_) ContinueShutdown();
  }
}

void Gateway::ContinueShutdown() {
  if (shut_down_) return;
  if (calls_.empty()) {
    shut_down_ = true;
    inbox_.Close();
    queue_->Shutdown();
    return;
  }
  if (std::chrono::steady_clock::now() < *cancel_at_) return;
  std::vector<GatewayCall*> calls;
  for (const auto& [id, call] : calls_) calls.push_back(call.get());
  for (GatewayCall* const call : calls) call->Cancel();  // Pending tags keep each call alive.
}

void Gateway::Inbox::Push(absl::AnyInvocable<void()> job) {
  const absl::MutexLock lock(&mu_);
  if (closed_) return;
  jobs_.push_back(std::move(job));
  if (!std::exchange(queued_, true)) completion_queue_.Push(*this);
}

void Gateway::Inbox::OnCompletion() {
  std::vector<absl::AnyInvocable<void()>> jobs;
  {
    const absl::MutexLock lock(&mu_);
    queued_ = false;
    jobs.swap(jobs_);
  }
  for (auto& job : jobs) job();
}

void Gateway::Inbox::Close() {
  const absl::MutexLock lock(&mu_);
  closed_ = true;
}

}  // namespace cairn::kv::api
