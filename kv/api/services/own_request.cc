#include "kv/api/services/own_request.h"

#include <memory>
#include <utility>

#include "kv/api/protocol/errors.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

// Merges Raft's error and the command's.
absl::StatusOr<KvResult> Unwrap(absl::StatusOr<std::unique_ptr<raft::ApplyResult>> answer) {
  if (!answer.ok()) return answer.status();
  auto& result = static_cast<KvResult&>(**answer);
  if (!result.status.ok()) return result.status;
  return std::move(result);
}

absl::StatusOr<KvResult> Unwrap(absl::StatusOr<ReadAnswer> answer) {
  if (!answer.ok()) return answer.status();
  return ResultOf(*std::move(answer));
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

void OwnRequest::Propose(CommandKind kind, const google::protobuf::MessageLite& request, Next next) {
  Backend& backend = call_.backend();
  Payload command = EncodeCommand(kind, request.SerializeAsString());
  if (command.size() > backend.options.max_request_bytes) return next(errors::RequestTooLarge());
  Submit(call_.leader_limit(), backend.access.AsUser(call_.caller().principal, std::move(command)),
         std::move(next));
}

void OwnRequest::Undo(CommandKind kind, const google::protobuf::MessageLite& request, Next next) {
  Submit({.deadline = call_.leader_limit().deadline, .wait = call_.leader_limit().wait},
         call_.backend().access.AsRoot(EncodeCommand(kind, request.SerializeAsString())), std::move(next));
}

void OwnRequest::Submit(const LeaderWait::Limit& limit, Payload command, Next next) {
  Begin(std::move(next));
  call_.backend().leader_wait.Propose(limit, std::move(command),
                                      [this](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> answer) {
                                        Answered(Unwrap(std::move(answer)));
                                      });
}

void OwnRequest::ReadBarrier(Next next) {
  Begin(std::move(next));
  call_.backend().leader_wait.ReadBarrier(call_.leader_limit(), [this](absl::Status status) {
    if (status.ok()) return Answered(KvResult());
    Answered(std::move(status));
  });
}

void OwnRequest::Read(ReadJob job, Next next) {
  CAIRN_ASSERT(!pending(), "a driver waits for one request at a time");
  Backend& backend = call_.backend();
  absl::StatusOr<ReadAnswer> answer = job(backend.deps.reader, kSmallRead);
  if (!IsTooMuch(answer.status())) return next(Unwrap(std::move(answer)));
  Begin(std::move(next));
  const bool accepted = backend.recipe_worker.Run([this, &backend, job = std::move(job)] {
    if (backend.stopping.load()) return Answered(errors::Stopped());
    Answered(Unwrap(job(backend.deps.reader,
                        {.max_bytes = backend.options.max_response_bytes, .abandoned = &abandoned_})));
  });
  CAIRN_ASSERT(accepted, "the worker's queue has no bound of its own");
}

void OwnRequest::Begin(Next next) {
  CAIRN_ASSERT(!pending(), "a driver waits for one request at a time");
  next_ = std::move(next);
}

void OwnRequest::Answered(absl::StatusOr<KvResult> answer) {
  answer_ = std::move(answer);
  call_.poller().mailbox().Push(*this);
}

void OwnRequest::OnMail() {
  Next next = std::exchange(next_, nullptr);
  // Taken out first: `next` may begin another request.
  absl::StatusOr<KvResult> answer = std::exchange(answer_, KvResult());
  next(std::move(answer));
  call_.EndIfOver();  // May destroy this.
}

}  // namespace cairn::kv::api
