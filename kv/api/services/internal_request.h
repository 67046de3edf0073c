#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <google/protobuf/message_lite.h>

#include <atomic>
#include <functional>

#include "kv/api/async/completion_queue.h"
#include "kv/api/backend/backend.h"
#include "kv/api/rpc/server_call.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/results.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "kv/model/message_writer.h"
#include "kv/store/reader.h"

// Requests that the server makes on a client's behalf: Lock and Election are built from ordinary KV requests.
namespace cairn::kv::api {

// Converts an internal request's error for the client: etcd's text with code Unknown. Shutdown and login
// errors keep their code, so that the client fails over or logs in.
absl::Status InnerError(const absl::Status& status);

// Decodes a response body built by this process.
template <class Message>
absl::StatusOr<Message> DecodeBody(const EncodedMessage& body);
// The same for a result that may be an error.
template <class Message>
absl::StatusOr<Message> DecodeResponse(const absl::StatusOr<KvResult>& response);

// Limits of an internal read on a poller; larger reads run on a worker. These reads load few records, so they
// may scan more keys than a client's Range.
inline constexpr ReadLimits kSmallRead = {.max_bytes = kLargeResponse, .max_keys = 2048};

// Called again on a worker if it exceeds the poller's limits.
using ReadJob = std::function<absl::StatusOr<EncodedResponse>(Reader& reader, const ReadLimits& limits)>;

// Awaits an internal proposal of a unary call. Yields Raft's or the command's error as an InnerError().
Task AwaitInner(UnaryCall& call, Awaitable proposal);

// Runs a stream driver's internal requests, one at a time, on the poller's thread. `next` gets the error of
// Raft, the store or the command, or else the result (empty after a read barrier). It may run before the
// method returns. The driver must not detach while pending(); after `next`, the call may be destroyed.
class InternalRequest final : private Completion {
 public:
  using Next = absl::AnyInvocable<void(absl::StatusOr<KvResult> response)>;

  explicit InternalRequest(ServerCall& call) : call_(call) {}

  void Propose(CommandKind kind, const google::protobuf::MessageLite& request, Next next);
  // For cleanup: a caller that has lost its permission must not leave a key that blocks other waiters.
  void ProposeAsRoot(CommandKind kind, const google::protobuf::MessageLite& request, Next next);
  // Waits until a local read is linearizable.
  void ReadBarrier(Next next);
  // Stores the result of LeasePromises::Inspect() in `left`, which must outlive the request.
  void InspectLease(LeaseId id, LeasePromise& left, Next next);

  // Reads local state.
  void Read(ReadJob job, Next next);

  [[nodiscard]] bool pending() const { return next_ != nullptr; }
  // Cancels the read. `next` still runs, possibly with an error.
  void Abandon() { abandoned_ = true; }

 private:
  void Submit(const LeaderWait::Limit& limit, Payload command, Next next);
  void Begin(Next next);
  void Complete(absl::StatusOr<KvResult> response);  // Any thread, once for each Begin().
  void OnCompletion() override;

  ServerCall& call_;
  Next next_;                          // Null unless pending.
  absl::StatusOr<KvResult> response_;  // While pending, owned by the thread that calls Complete().
  std::atomic<bool> abandoned_{false};
};

template <class Message>
absl::StatusOr<Message> DecodeBody(const EncodedMessage& body) {
  Message message;
  if (message.ParseFromString(Flatten(body))) return message;
  return absl::DataLossError("an answer of this member cannot be decoded: " +
                             std::string(Message::descriptor()->name()));
}

template <class Message>
absl::StatusOr<Message> DecodeResponse(const absl::StatusOr<KvResult>& response) {
  if (!response.ok()) return response.status();
  return DecodeBody<Message>(response->body);
}

}  // namespace cairn::kv::api
