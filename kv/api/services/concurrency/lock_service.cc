// v3lockpb.Lock: a lock is the front of a queue (queue_key.h).
#include <utility>

#include "etcd/v3lock.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/concurrency/queue_call.h"
#include "kv/api/services/internal_request.h"
#include "kv/api/services/services.h"
#include "kv/apply/validate.h"

namespace cairn::kv::api {
namespace {

absl::StatusOr<QueueRequest> DecodeLock(std::string_view bytes) {
  v3lockpb::LockRequest request;
  if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return MalformedRequest("LockRequest");
  }
  return QueueRequest{
      .name = std::move(*request.mutable_name()), .lease = LeaseId{request.lease()}, .value = {}};
}

EncodedMessage EncodeLockResponse(const Backend& backend, const QueueFront& front) {
  v3lockpb::LockResponse response;
  FillHeader(backend, front.revision, response);
  response.set_key(front.key.key());
  return EncodeMessage(response);
}

constexpr QueueRecipe kLock = {
    .decode = &DecodeLock,
    .encode_response = &EncodeLockResponse,
    .old_value = QueueRecipe::OldValue::kStays,
    .key_is_gone = [] { return absl::UnknownError("mutex: session is expired"); },
};

std::unique_ptr<StreamDriver> MakeLock(ServerCall& call) { return MakeQueueCall(call, kLock); }

Task ServeUnlock(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<v3lockpb::UnlockRequest>());
  etcdserverpb::DeleteRangeRequest deletion;
  deletion.set_key(request->key());
  const absl::Status valid = CheckDeleteRange(deletion);
  if (!valid.ok()) co_return InnerError(valid);
  const Awaitable deleted = call.Propose(CommandKind::kDeleteRange, deletion.SerializeAsString());
  CAIRN_CO_RETURN_IF_ERROR(co_await AwaitInner(call, deleted));
  co_return call.Respond(call.result().revision, {});
}

}  // namespace

void AddLockMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/v3lockpb.Lock/Lock",
               .access = kPermission,
               .needs = kKeys,
               .json = {"lock/lock"},
               .keys = KeysIn<v3lockpb::LockRequest>(
                   [](const auto& r, KeyFinder& keys) { keys.AddPrefix("lock", r.name() + "/"); }),
               .on_drain = OnDrain::kFinishesIfShort,
               .stream = MakeLock});
  methods.Add({.path = "/v3lockpb.Lock/Unlock",
               .access = kPermission,
               .needs = kKeys,
               .json = {"lock/unlock"},
               .keys = KeysIn<v3lockpb::UnlockRequest>(
                   [](const auto& r, KeyFinder& keys) { keys.AddRange("delete", r.key()); }),
               .unary = ServeUnlock});
}

}  // namespace cairn::kv::api
