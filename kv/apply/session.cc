#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/sessions.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "kv/model/session_command.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

// Session handlers (Raft thesis §6.3): a retried command gets the cached response and is not applied again.
// The cache depends only on the log, so it is the same on every member.
namespace cairn::kv {
namespace {

using schema::RememberedAnswer;

// Numbers of SessionOpened's fields.
constexpr std::uint32_t kOpenedId = 2;
constexpr std::uint32_t kOpenedTtl = 3;

// Limits of a session's response cache, in bytes.
struct Room {
  std::size_t answer;   // For a larger response, only the fact that the request took effect is cached.
  std::size_t session;  // Unacknowledged responses. The last one may exceed the limit.
};
constexpr Room kUsualRoom = {.answer = std::size_t{32} << 10, .session = std::size_t{1} << 20};
static_assert(kUsualRoom.answer < kLargeAnswer, "a response that is remembered never needs a file");
// Once all sessions together cache this much, kMinCacheBudget applies.
constexpr std::size_t kAllBytes = std::size_t{256} << 20;
constexpr Room kLeastRoom = {.answer = 1 << 10, .session = 1 << 10};
constexpr std::size_t kMaxSessions = 100'000;

// An expiry entry stops removing sessions once it has freed this many cached bytes.
constexpr std::size_t kExpiredSessionBytes = std::size_t{1} << 20;

std::unique_ptr<KvResult> UndecodableSessionRequest(const ApplyContext& context) {
  return RefusedResult(context,
                       absl::InvalidArgumentError("the body of the session's request cannot be decoded"));
}

// Any request acts as a keepalive. The deadline is written at most once per quarter TTL, to save writes.
void NoteSignOfLife(ApplyContext& context, SessionId id) {
  const Session& session = *context.writer.sessions().Find(id);
  const ClusterTime deadline = DeadlineAfter(context.time, session.ttl_seconds);
  const std::uint64_t life = deadline.value() - context.time.value();
  if (deadline.value() >= session.deadline.value() + life / 4)
    context.writer.SetSessionDeadline(id, deadline);
}

std::uint64_t UserIdIn(const ApplyContext& context) {
  const auth::User* const user = context.writer.auth().users.Find(context.principal.user);
  return user == nullptr ? 0 : user->id;
}

// With auth enabled, another user's session does not exist: its cached responses may hold any key.
const Session* FindOwnSession(const ApplyContext& context, SessionId id) {
  const Session* const session = context.writer.sessions().Find(id);
  if (session == nullptr || !context.writer.auth().enabled || Sabotaged("auth-sessions-have-no-owner"))
    return session;
  return session->owner == UserIdIn(context) ? session : nullptr;
}

Room RoomIn(const SessionBook& sessions) {
  return sessions.answer_bytes() < kAllBytes ? kUsualRoom : kLeastRoom;
}

// Whether the session can cache another response after evicting those up to `acknowledged`.
bool HasRoom(const SessionBook& sessions, const Session& session, std::uint64_t answered) {
  const std::size_t most = RoomIn(sessions).session;
  if (session.bytes < most) return true;
  std::size_t bytes = session.bytes;
  for (const auto& [sequence, answer] : session.answers) {
    if (sequence > answered) break;
    bytes -= RememberedBytes(answer.size());
  }
  return bytes < most;
}

std::size_t SizeOf(const EncodedMessage& message) {
  std::size_t bytes = 0;
  for (const Bytes& piece : message) bytes += piece.view.size();
  return bytes;
}

RememberedAnswer AnswerToRemember(const ApplyContext& context, const KvResult& result,
                                  std::uint64_t answered) {
  RememberedAnswer answer{.answered = answered, .revision = result.revision, .status = result.status};
  if (context.session_limit->exceeded) {
    answer.status = TookEffectButTooLarge(result.revision, context.session_limit->bytes);
  } else if (!context.body_dropped && SizeOf(result.body) <= RoomIn(context.writer.sessions()).answer) {
    answer.body = Flatten(result.body);
  } else {
    answer.status = absl::UnavailableError(fmt::format(
        "etcdserver: the request took effect at revision {}, but its answer was too large to be remembered "
        "for another time: read the keys",
        result.revision));
  }
  return answer;
}

absl::StatusOr<std::unique_ptr<KvResult>> AnswerAgain(std::string_view remembered) {
  CAIRN_ASSIGN_OR_RETURN(RememberedAnswer answer, schema::DecodeAnswer(remembered));
  auto result = std::make_unique<KvResult>();
  result->status = std::move(answer.status);
  result->revision = answer.revision;
  if (!answer.body.empty()) result->body.push_back(Bytes::Own(std::move(answer.body)));
  return result;
}

// Applies the command and caches its response on every member. The cached value must not depend on this
// member's free space or on whether a client is waiting here.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyAndRemember(ApplyContext& context, const SessionCommand& in,
                                                           std::uint64_t answered) {
  context.session_limit =
      ReplicatedSort{.bytes = std::min(context.session_answer_bytes, context.answer_bytes)};
  if (!std::exchange(context.answer, true)) {
    // Of a response that is too large to cache, only the size is replicated state.
    context.keep_bytes = kUsualRoom.answer;
    context.answer_bytes = context.session_limit->bytes;
  }
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<KvResult> result, ApplyAny(context, in.command));
  context.writer.Remember(in.place.session, in.place.sequence, AnswerToRemember(context, *result, answered));
  NoteSignOfLife(context, in.place.session);
  return result;
}

}  // namespace

absl::StatusOr<std::unique_ptr<KvResult>> ApplyInSession(ApplyContext& context, std::string_view body) {
  const std::optional<SessionCommand> in = DecodeInSession(body);
  if (!in) return UndecodableSessionRequest(context);
  const SessionPlace& place = in->place;
  const SessionBook& sessions = context.writer.sessions();
  const Session* session = FindOwnSession(context, place.session);
  if (session == nullptr) return RefusedResult(context, errors::SessionNotFound());
  const std::uint64_t answered = std::max(session->answered, place.answered);
  if (place.sequence <= answered) {
    if (Sabotaged("apply-what-the-session-has-forgotten")) return ApplyAny(context, in->command);
    return RefusedResult(context, errors::SequenceIsOver());
  }
  if (const auto found = session->answers.find(place.sequence); found != session->answers.end()) {
    if (Sabotaged("apply-a-repeated-request-again")) return ApplyAny(context, in->command);
    NoteSignOfLife(context, place.session);
    return AnswerAgain(found->second);
  }
  // The preceding command was lost; the client will retry it.
  if (place.in_order && place.sequence - 1 > answered && !session->answers.contains(place.sequence - 1) &&
      !Sabotaged("apply-a-pipeline-out-of-order")) {
    return RefusedResult(context, errors::SequenceIsEarly());
  }
  if (!HasRoom(sessions, *session, answered)) return RefusedResult(context, errors::SessionFull());
  return ApplyAndRemember(context, *in, answered);
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplySessionOpen(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<v1::OpenSession>(body);
  if (!request || request->id() == 0 || request->ttl() <= 0 || request->ttl() > kMaxLeaseTtlSeconds) {
    return UndecodableSessionRequest(context);
  }
  const SessionId id{request->id()};
  if (context.writer.sessions().Find(id) != nullptr) return RefusedResult(context, errors::SessionExists());
  if (context.writer.sessions().size() >= kMaxSessions) {
    return RefusedResult(context, errors::TooManySessions());
  }
  context.writer.OpenSession(id, {.ttl_seconds = request->ttl(),
                                  .deadline = DeadlineAfter(context.time, request->ttl()),
                                  .owner = UserIdIn(context)});
  MessageWriter out(context.pin_bytes);
  out.Int(kOpenedId, request->id());
  out.Int(kOpenedTtl, request->ttl());
  return FinishResult(context, std::move(out));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplySessionClose(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<v1::CloseSession>(body);
  if (!request) return UndecodableSessionRequest(context);
  const SessionId id{request->id()};
  if (FindOwnSession(context, id) == nullptr) return RefusedResult(context, errors::SessionNotFound());
  context.writer.EndSession(id);
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplySessionRenew(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<v1::RenewSession>(body);
  if (!request) return UndecodableSessionRequest(context);
  const SessionId id{request->id()};
  const Session* session = FindOwnSession(context, id);
  if (session == nullptr) return RefusedResult(context, errors::SessionNotFound());
  const std::int64_t ttl = session->ttl_seconds;
  context.writer.SetSessionDeadline(id, DeadlineAfter(context.time, ttl));
  MessageWriter out(context.pin_bytes);
  out.Int(kOpenedId, request->id());
  out.Int(kOpenedTtl, ttl);
  return FinishResult(context, std::move(out));
}

void ExpireSessions(ApplyContext& context, const google::protobuf::RepeatedField<std::int64_t>& ids) {
  std::size_t let_go = 0;
  for (const std::int64_t number : ids) {
    const SessionId id{number};
    const Session* session = context.writer.sessions().Find(id);
    // Skips sessions that were used after this entry was proposed.
    if (session == nullptr || session->deadline > context.time) continue;
    if (let_go > kExpiredSessionBytes) return;
    let_go += session->bytes;
    context.writer.EndSession(id);
  }
}

}  // namespace cairn::kv
