#include "kv/api/services/results.h"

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

Task RespondFromWorker(UnaryCall& call, BlockingPool& worker,
                       // NOLINTNEXTLINE(performance-unnecessary-value-param): the frame must own the job.
                       std::function<absl::StatusOr<KvResult>(Backend&)> job) {
  CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(worker, job));
  co_return call.Respond(call.result());
}

}  // namespace cairn::kv::api
