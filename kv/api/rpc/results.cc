#include "kv/api/rpc/results.h"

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

void AnswerResult(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  const KvResult& result = call.result();
  if (!call.MaybeHold(SizeOf(result.body))) return call.Refuse(errors::TooManyRequests());
  call.Answer(result.revision, result.body);
}

}  // namespace cairn::kv::api
