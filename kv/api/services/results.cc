#include "kv/api/services/results.h"

#include <chrono>
#include <thread>
#include <utility>

#include "kv/model/errors.h"

namespace cairn::kv::api {

KvResult ResultOf(EncodedResponse response) {
  KvResult result;
  result.revision = response.revision;
  result.body = std::move(response.body);
  return result;
}

KvResult ResultOf(const google::protobuf::MessageLite& headless, Revision revision) {
  KvResult result;
  result.revision = revision;
  result.body.push_back(Bytes::Own(headless.SerializeAsString()));
  return result;
}

bool ExceedsReadLimits(const absl::Status& status) {
  return status == errors::WouldBlock() || absl::IsResourceExhausted(status);
}

absl::Status AwaitResponseSpace(Backend& backend, const std::atomic<bool>& cancelled,
                                absl::FunctionRef<bool()> ready, const absl::Status& on_timeout) {
  constexpr std::chrono::milliseconds kPollInterval{20};  // There is no notification for freed disk space.
  const auto deadline = std::chrono::steady_clock::now() + backend.options.large_response_deadline +
                        backend.options.leader_timeout;
  while (!ready()) {
    if (backend.stopping.load()) return errors::Stopped();
    if (cancelled) return RequestCanceled();
    if (std::chrono::steady_clock::now() >= deadline) return on_timeout;
    backend.response_memory.files().CountShortage();
    std::this_thread::sleep_for(kPollInterval);
  }
  return absl::OkStatus();
}

Task RespondFromWorker(UnaryCall& call, BlockingPool& worker,
                       // NOLINTNEXTLINE(performance-unnecessary-value-param): the frame must own the job.
                       std::function<absl::StatusOr<KvResult>(Backend&)> job) {
  CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(worker, job));
  co_return call.Respond(call.result());
}

}  // namespace cairn::kv::api
