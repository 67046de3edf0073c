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

void AnswerResult(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  const KvResult& result = call.result();
  call.Answer(result.revision, result.body);
}

void AnswerProposed(UnaryCall& call) {
  if (!call.wait_status().ok()) return call.Refuse(call.wait_status());
  if (!call.result().status.ok()) return call.Refuse(call.result().status);
  call.Answer(call.result().revision, call.result().body);
}

}  // namespace cairn::kv::api
