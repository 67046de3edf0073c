#include "kv/apply/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/validate.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

// Session handlers (Raft thesis §6.3): a retried command gets the cached response and is not applied again.
// The cache depends only on the log, so it is the same on every member.
namespace cairn::kv {
namespace {

using schema::CachedResponse;

// Numbers of SessionOpened's fields.
constexpr std::uint32_t kOpenedId = 2;
constexpr std::uint32_t kOpenedTtl = 3;

// Limits of a session's response cache, in bytes.
struct CacheBudget {
  std::size_t response;  // For a larger response, only the fact that the request took effect is cached.
  std::size_t session;   // Unacknowledged responses. The last one may exceed the limit.
};
constexpr CacheBudget kDefaultCacheBudget = {.response = std::size_t{32} << 10,
                                             .session = std::size_t{1} << 20};
static_assert(kDefaultCacheBudget.response < kLargeResponse,
              "a response that is remembered never needs a file");
// Once all sessions together cache this much, kMinCacheBudget applies.
constexpr std::size_t kTotalCacheBytes = std::size_t{256} << 20;
constexpr CacheBudget kMinCacheBudget = {.response = 1 << 10, .session = 1 << 10};
constexpr std::size_t kMaxSessions = 100'000;

// An expiry entry stops removing sessions once it has freed this many cached bytes.
constexpr std::size_t kExpiredSessionBytes = std::size_t{1} << 20;

std::unique_ptr<KvResult> UndecodableSessionRequest(const ApplyContext& context) {
  return RejectedResult(context,
                        absl::InvalidArgumentError("the body of the session's request cannot be decoded"));
}

// Any request acts as a keepalive. The deadline is written at most once per quarter TTL, to save writes.
void RefreshSessionDeadline(ApplyContext& context, SessionId id) {
  const SessionState& session = *context.writer.sessions().Find(id);
  const ClusterTime deadline = DeadlineAfter(context.time, session.ttl_seconds);
  const std::uint64_t ttl_ms = deadline.value() - context.time.value();
  if (deadline.value() >= session.deadline.value() + ttl_ms / 4)
    context.writer.SetSessionDeadline(id, deadline);
}

std::uint64_t UserIdIn(const ApplyContext& context) {
  const auth::User* const user = context.writer.auth().users.Find(context.principal.user);
  return user == nullptr ? 0 : user->id;
}

// With auth enabled, another user's session does not exist: its cached responses may hold any key.
const SessionState* FindOwnSession(const ApplyContext& context, SessionId id) {
  const SessionState* const session = context.writer.sessions().Find(id);
  if (session == nullptr || !context.writer.auth().enabled) return session;
  return session->owner == UserIdIn(context) ? session : nullptr;
}

// Null if it is not cached. Most requests arrive in order, and need no search.
const std::string* FindResponse(const SessionState& session, std::uint64_t sequence) {
  if (session.responses.empty()) return nullptr;
  const auto& [last, response] = *session.responses.rbegin();
  if (sequence >= last) return sequence == last ? &response : nullptr;
  const auto found = session.responses.find(sequence);
  return found == session.responses.end() ? nullptr : &found->second;
}

CacheBudget CacheBudgetOf(const SessionTable& sessions) {
  return sessions.response_bytes() < kTotalCacheBytes ? kDefaultCacheBudget : kMinCacheBudget;
}

// Whether the session can cache another response after evicting those up to `acknowledged`.
bool HasCacheSpace(const SessionTable& sessions, const SessionState& session, std::uint64_t acknowledged) {
  const std::size_t limit = CacheBudgetOf(sessions).session;
  if (session.bytes < limit) return true;
  std::size_t bytes = session.bytes;
  for (const auto& [sequence, response] : session.responses) {
    if (sequence > acknowledged) break;
    bytes -= CachedResponseBytes(response.size());
  }
  return bytes < limit;
}

std::size_t SizeOf(const EncodedMessage& message) {
  std::size_t bytes = 0;
  for (const Bytes& piece : message) bytes += piece.view.size();
  return bytes;
}

CachedResponse ResponseToCache(const ApplyContext& context, const KvResult& result,
                               std::uint64_t acknowledged) {
  CachedResponse response{.acknowledged = acknowledged, .revision = result.revision, .status = result.status};
  if (context.session_limit->exceeded) {
    response.status = TookEffectButTooLarge(result.revision, context.session_limit->bytes);
  } else if (!context.body_dropped &&
             SizeOf(result.body) <= CacheBudgetOf(context.writer.sessions()).response) {
    response.body = Flatten(result.body);
  } else {
    response.status = absl::UnavailableError(fmt::format(
        "etcdserver: the request took effect at revision {}, but its answer was too large to be remembered "
        "for another time: read the keys",
        result.revision));
  }
  return response;
}

// The cache keeps the error of kPlaceholderTxn as it is, because every release must get the same state from
// one log.
absl::Status StatusForClient(absl::Status cached) {
  return !cached.ok() && cached == errors::UndecodableTxn() ? errors::NoSpace() : std::move(cached);
}

absl::StatusOr<std::unique_ptr<KvResult>> ReplayCachedResponse(std::string_view cached) {
  CAIRN_ASSIGN_OR_RETURN(CachedResponse response, schema::DecodeResponse(cached));
  auto result = std::make_unique<KvResult>();
  result->status = StatusForClient(std::move(response.status));
  result->revision = response.revision;
  if (!response.body.empty()) result->body.push_back(Bytes::Own(std::move(response.body)));
  return result;
}

// Applies the command and caches its response on every member. The cached value must not depend on this
// member's free space or on whether a client is waiting here.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyAndCache(ApplyContext& context, const SessionCommand& envelope,
                                                        std::uint64_t acknowledged) {
  CAIRN_ASSERT(envelope.position.sequence > acknowledged, "applying sequence {} again: acknowledged={}",
               envelope.position.sequence, acknowledged);
  context.session_limit =
      ReplicatedSort{.bytes = std::min(context.max_session_response_bytes, context.max_response_bytes)};
  if (!std::exchange(context.wants_response, true)) {
    // Of a response that is too large to cache, only the size is replicated state.
    context.keep_bytes = kDefaultCacheBudget.response;
    context.max_response_bytes = context.session_limit->bytes;
  }
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<KvResult> result, DispatchCommand(context, envelope.command));
  context.writer.CacheResponse(envelope.position.session, envelope.position.sequence,
                               ResponseToCache(context, *result, acknowledged));
  RefreshSessionDeadline(context, envelope.position.session);
  result->status = StatusForClient(std::move(result->status));
  return result;
}

}  // namespace

// Applies a command at most once, however often its client retries it and the log contains it. Every sequence
// number that was applied is either cached or acknowledged, so only a number that is neither is new. For that
// reason a full cache rejects the command instead of evicting a response, and an unknown session rejects it
// because it may have been applied before the session ended.
//
// The rejections of this function are not cached, so they do not use up the sequence number.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyInSession(ApplyContext& context, std::string_view body) {
  const std::optional<SessionCommand> envelope = DecodeInSession(body);
  if (!envelope) return UndecodableSessionRequest(context);
  const SessionSequence& position = envelope->position;
  const SessionTable& sessions = context.writer.sessions();
  const SessionState* session = FindOwnSession(context, position.session);
  if (session == nullptr) return RejectedResult(context, errors::SessionNotFound());
  const std::uint64_t acknowledged = std::max(session->acknowledged, position.acknowledged);
  if (position.sequence <= acknowledged) {
    return RejectedResult(context, errors::SequenceAcknowledged());
  }
  if (const std::string* cached = FindResponse(*session, position.sequence)) {
    RefreshSessionDeadline(context, position.session);
    return ReplayCachedResponse(*cached);
  }
  // The preceding command was lost; the client will retry it.
  if (position.in_order && position.sequence - 1 > acknowledged &&
      FindResponse(*session, position.sequence - 1) == nullptr) {
    return RejectedResult(context, errors::SequenceOutOfOrder());
  }
  if (!HasCacheSpace(sessions, *session, acknowledged)) return RejectedResult(context, errors::SessionFull());
  return ApplyAndCache(context, *envelope, acknowledged);
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplySessionOpen(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<v1::OpenSession>(body);
  if (!request || request->id() == 0 || request->ttl() <= 0 || request->ttl() > kMaxLeaseTtlSeconds) {
    return UndecodableSessionRequest(context);
  }
  const SessionId id{request->id()};
  if (context.writer.sessions().Find(id) != nullptr) return RejectedResult(context, errors::SessionExists());
  if (context.writer.sessions().size() >= kMaxSessions) {
    return RejectedResult(context, errors::TooManySessions());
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
  if (FindOwnSession(context, id) == nullptr) return RejectedResult(context, errors::SessionNotFound());
  context.writer.RemoveSession(id);
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplySessionRenew(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<v1::RenewSession>(body);
  if (!request) return UndecodableSessionRequest(context);
  const SessionId id{request->id()};
  const SessionState* session = FindOwnSession(context, id);
  if (session == nullptr) return RejectedResult(context, errors::SessionNotFound());
  const std::int64_t ttl = session->ttl_seconds;
  context.writer.SetSessionDeadline(id, DeadlineAfter(context.time, ttl));
  MessageWriter out(context.pin_bytes);
  out.Int(kOpenedId, request->id());
  out.Int(kOpenedTtl, ttl);
  return FinishResult(context, std::move(out));
}

void ExpireSessions(ApplyContext& context, const google::protobuf::RepeatedField<std::int64_t>& ids) {
  std::size_t freed_bytes = 0;
  for (const std::int64_t number : ids) {
    const SessionId id{number};
    const SessionState* session = context.writer.sessions().Find(id);
    // Skips sessions that were used after this entry was proposed.
    if (session == nullptr || session->deadline > context.time) continue;
    if (freed_bytes > kExpiredSessionBytes) return;
    freed_bytes += session->bytes;
    context.writer.RemoveSession(id);
  }
}

}  // namespace cairn::kv
