#include "kv/api/services/results.h"

#include <utility>

#include "kv/model/errors.h"

namespace cairn::kv::api {

KvResult ResultOf(ReadAnswer answer) {
  KvResult result;
  result.revision = answer.revision;
  result.body = std::move(answer.body);
  return result;
}

KvResult ResultOf(const google::protobuf::MessageLite& headless, Revision revision) {
  KvResult result;
  result.revision = revision;
  result.body.push_back(Bytes::Own(headless.SerializeAsString()));
  return result;
}

bool IsTooMuch(const absl::Status& status) {
  return status == errors::TooMuchForNow() || absl::IsResourceExhausted(status);
}

Task RespondFromWorker(UnaryCall& call, Worker& worker,
                       // NOLINTNEXTLINE(performance-unnecessary-value-param): the frame must own the job.
                       std::function<absl::StatusOr<KvResult>(Backend&)> job) {
  CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(worker, job));
  co_return call.Respond(call.result());
}

}  // namespace cairn::kv::api
