#include "kv/feature/repair/offline/repair_server.h"

#include "kv/api/protocol/peer_messages.h"

namespace cairn::kv::repair {

void RepairServer::Serve(raft::UnaryRequest request) {
  constexpr std::size_t kMaxRequestBytes = 4096;
  v1::RepairRequest parsed;
  if (request.message.Length() > kMaxRequestBytes ||
      !parsed.ParseFromString(api::ContentOf(request.message))) {
    return request.respond({grpc::StatusCode::INVALID_ARGUMENT, "malformed RepairRequest"}, {});
  }
  const auto respond =
      [call = std::make_shared<raft::UnaryRequest>(std::move(request))](const Response& response) {
        call->respond(api::ToGrpcStatus(response.status()),
                      response.ok() ? api::ToByteBuffer(*response) : grpc::ByteBuffer());
      };
  if (!Post([this, parsed, respond] { service_.Serve(parsed, respond); }))
    respond(absl::UnavailableError("it is busy or stopping"));
}

bool RepairServer::Post(absl::AnyInvocable<void()> job) {
  const absl::MutexLock lock(&mu_);
  was_called_ = true;
  return worker_ != nullptr && worker_->Run(std::move(job));
}

void RepairServer::Step(std::chrono::steady_clock::time_point now) {
  if (now < next_sweep_) return;
  next_sweep_ = now + std::chrono::minutes(1);
  const absl::MutexLock lock(&mu_);
  if (was_called_ && worker_ != nullptr) worker_->Run([this] { service_.CloseIdleSnapshots(); });
}

void RepairServer::Stop() {
  std::unique_ptr<api::BlockingPool> worker;  // Joined after the lock is released.
  const absl::MutexLock lock(&mu_);
  worker = std::move(worker_);
}

}  // namespace cairn::kv::repair
