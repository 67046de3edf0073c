#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <google/protobuf/message_lite.h>

#include <atomic>
#include <functional>

#include "kv/api/async/mailbox.h"
#include "kv/api/backend/backend.h"
#include "kv/api/rpc/generic_call.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/results.h"
#include "kv/apply/kv_result.h"
#include "kv/model/bytes.h"
#include "kv/model/command.h"
#include "kv/model/message_writer.h"
#include "kv/store/reader.h"

// What the server asks Raft and the store for by itself, on behalf of a client that asked for something else:
// Lock and Election are recipes of ordinary requests.
namespace cairn::kv::api {

// An error of such a request, as the client hears it: etcd's text, but UNKNOWN. That the server stops is not
// an answer to it: the client is to ask elsewhere.
absl::Status InnerError(const absl::Status& status);

// The body of an answer that this process has made.
template <class Message>
absl::StatusOr<Message> DecodeBody(const EncodedMessage& body);
// The same of an answer that may be an error.
template <class Message>
absl::StatusOr<Message> DecodeAnswer(const absl::StatusOr<KvResult>& answer);

// What a poller reads for a recipe. It looks at keys and hardly at records, so it may look at more of them
// than a client's Range; what is more is done on a worker.
inline constexpr ReadLimits kSmallRead = {.max_bytes = kLargeAnswer, .max_keys = 2048};

// Twice, if the first time is too much: so it must be able to be called again.
using ReadJob = std::function<absl::StatusOr<ReadAnswer>(Reader& reader, const ReadLimits& limits)>;

// Awaits an internal proposal of a unary call. Yields Raft's or the command's error as an InnerError().
Task AwaitInner(UnaryCall& call, Awaitable proposal);

// The requests of a driver, one at a time. All methods on the thread of the call's poller, where `next` runs
// as well, with the answer: Raft's or the store's error, what the state machine refused, or the result (empty
// after a read barrier). `next` may run before the method returns.
//
// Part of the driver, which may not retire while pending(). Afterwards the call may be over, and is ended.
class OwnRequest final : private Mail {
 public:
  using Next = absl::AnyInvocable<void(absl::StatusOr<KvResult> answer)>;

  explicit OwnRequest(GenericCall& call) : call_(call) {}

  void Propose(CommandKind kind, const google::protobuf::MessageLite& request, Next next);
  // As root: a caller who has lost a permission must not leave a key that blocks the others.
  void Undo(CommandKind kind, const google::protobuf::MessageLite& request, Next next);
  // Waits for a linearizable point.
  void ReadBarrier(Next next);
  // From the state as it is here.
  void Read(ReadJob job, Next next);

  [[nodiscard]] bool pending() const { return next_ != nullptr; }
  // Nobody wants what is being read. The answer comes all the same, and may be an error.
  void Abandon() { abandoned_ = true; }

 private:
  void Submit(const LeaderWait::Limit& limit, Payload command, Next next);
  void Begin(Next next);
  void Answered(absl::StatusOr<KvResult> answer);  // Any thread, once for each Begin().
  void OnMail() override;

  GenericCall& call_;
  Next next_;                        // Null unless pending.
  absl::StatusOr<KvResult> answer_;  // While pending, of whoever calls Answered().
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
absl::StatusOr<Message> DecodeAnswer(const absl::StatusOr<KvResult>& answer) {
  if (!answer.ok()) return answer.status();
  return DecodeBody<Message>(answer->body);
}

}  // namespace cairn::kv::api
