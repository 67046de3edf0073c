#include "kv/api/services/internal_request.h"

#include <memory>
#include <utility>

#include "kv/api/protocol/errors.h"
#include "kv/apply/authorize.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

// Merges Raft's error and the command's.
absl::StatusOr<KvResult> Unwrap(absl::StatusOr<std::unique_ptr<raft::ApplyResult>> response) {
  if (!response.ok()) return response.status();
  auto& result = static_cast<KvResult&>(**response);
  if (!result.status.ok()) return result.status;
  return std::move(result);
}

absl::StatusOr<KvResult> Unwrap(absl::StatusOr<EncodedResponse> response) {
  if (!response.ok()) return response.status();
  return ResultOf(*std::move(response));
}

}  // namespace

absl::Status InnerError(const absl::Status& status) {
  absl::Status known = ToEtcdError(status);
  if (known == errors::Stopped() || auth::NeedsLogin(known)) return known;
  return absl::UnknownError(known.message());
}

Task AwaitInner(UnaryCall& call, Awaitable proposal) {
  absl::Status status = co_await proposal;
  if (proposal.failed) co_return status;  // Rejected before it was proposed: the error keeps its code.
  if (status.ok()) status = call.result().status;
  if (!status.ok()) status = InnerError(status);
  co_return status;
}

void InternalRequest::Propose(CommandKind kind, const google::protobuf::MessageLite& request, Next next) {
  Backend& backend = call_.backend();
  const WallTime now = backend.options.wall_clock();
  Payload command = EncodeCommand(kind, request.SerializeAsString(), now);
  if (command.size() - ClockReadingSize(kind, now) > backend.options.max_request_bytes)
    return next(errors::RequestTooLarge());
  Submit(call_.leader_limit(), backend.access.AsUser(call_.caller().principal, std::move(command)),
         std::move(next));
}

void InternalRequest::ProposeAsRoot(CommandKind kind, const google::protobuf::MessageLite& request,
                                    Next next) {
  Payload command = EncodeCommand(kind, request.SerializeAsString(), call_.backend().options.wall_clock());
  LeaderWait::Limit limit = call_.leader_limit();
  limit.cancelled = nullptr;
  Submit(limit, AsRoot(*call_.backend().access.state(), std::move(command)), std::move(next));
}

void InternalRequest::Submit(const LeaderWait::Limit& limit, Payload command, Next next) {
  Begin(std::move(next));
  call_.backend().leader_wait.Propose(limit, call_.flow(), std::move(command),
                                      [this](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> response) {
                                        Complete(Unwrap(std::move(response)));
                                      });
}

void InternalRequest::ReadBarrier(Next next) {
  Begin(std::move(next));
  call_.backend().leader_wait.ReadBarrier(call_.leader_limit(), [this](absl::Status status) {
    if (status.ok()) return Complete(KvResult());
    Complete(std::move(status));
  });
}

void InternalRequest::InspectLease(LeaseId id, LeasePromise& left, Next next) {
  Begin(std::move(next));
  call_.backend().lease_promises.Inspect(id, [this, &left](absl::StatusOr<LeasePromise> promise) {
    if (!promise.ok()) return Complete(std::move(promise).status());
    left = *promise;
    Complete(KvResult());
  });
}

void InternalRequest::Read(ReadJob job, Next next) {
  CAIRN_ASSERT(!pending(), "a driver waits for one request at a time");
  Backend& backend = call_.backend();
  absl::StatusOr<EncodedResponse> response = job(backend.deps.reader, kSmallRead);
  if (!ExceedsReadLimits(response.status())) return next(Unwrap(std::move(response)));
  Begin(std::move(next));
  const bool accepted = backend.concurrency_worker.Run([this, &backend, job = std::move(job)] {
    if (backend.stopping.load()) return Complete(errors::Stopped());
    Complete(Unwrap(job(backend.deps.reader,
                        {.max_bytes = backend.options.max_response_bytes, .cancelled = &abandoned_})));
  });
  CAIRN_ASSERT(accepted, "the worker's queue has no bound of its own");
}

void InternalRequest::Begin(Next next) {
  CAIRN_ASSERT(!pending(), "a driver waits for one request at a time");
  next_ = std::move(next);
}

void InternalRequest::Complete(absl::StatusOr<KvResult> response) {
  response_ = std::move(response);
  call_.poller().completions().Push(*this);
}

void InternalRequest::OnCompletion() {
  Next next = std::exchange(next_, nullptr);
  // Taken out first: `next` may begin another request.
  absl::StatusOr<KvResult> response = std::exchange(response_, KvResult());
  next(std::move(response));
  call_.DestroyIfDone();  // May destroy this.
}

}  // namespace cairn::kv::api
