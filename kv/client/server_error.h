#pragma once

#include <absl/status/status.h>
#include <grpcpp/support/status.h>

#include <cstdint>
#include <string_view>

#include "raft/base/status.h"

namespace cairn::kv::client {

// The errors that clients tell apart. etcd's protocol identifies an error only by its text, so ErrorOf()
// decodes that text, and nothing else looks at it.
enum class ServerError : std::uint8_t {
  kNone,          // Success, or an error of gRPC, a proxy or the client itself.
  kNotConnected,  // gRPC has sent nothing.
  kOther,         // A member's error that has no name here.

  // The member has proposed nothing, and another one or a later attempt may succeed.
  kNoLeader,
  kTooManyRequests,
  kAskAnother,  // It is damaged, stalled or catching up.
  kLearner,

  kRefused,  // Nothing was proposed, although the status code leaves that open.
  kTimedOut,
  kTookEffect,  // But the result is lost.

  kSessionNotFound,
  kSessionFull,
  kSequenceOutOfOrder,
  kSequenceAcknowledged,
  kTooManySessions,

  kUserEmpty,
  kInvalidToken,
  kOldAuthRevision,
  kPermissionDenied,
  kLoginFailed,
  kAuthNotEnabled,
  kRootLacksRole,
  kUserNotFound,
  kRoleExists,
  kRoleNotFound,

  kCompacted,
  kClusterWasEmpty,
  kEmptyRange,
  kNoSpace,
  kCorrupt,
  kLeaseExists,
  kLeaseNotFound,
  kTooManyOperations,
  kTooLarge,
  kLearnerNotReady,
  kPeerUrlExists,
  kPeerPort,
};

// `text` is a status message, or a watch's cancel reason.
[[nodiscard]] ServerError ErrorOf(std::string_view text);
[[nodiscard]] inline ServerError ErrorOf(const grpc::Status& status) {
  return status.ok() ? ServerError::kNone : ErrorOf(status.error_message());
}
[[nodiscard]] inline ServerError ErrorOf(const absl::Status& status) { return ErrorOf(MessageOf(status)); }

[[nodiscard]] inline bool IsError(const absl::Status& status, ServerError error) {
  return ErrorOf(status) == error;
}
[[nodiscard]] constexpr bool IsFromMember(ServerError error) {
  return error != ServerError::kNone && error != ServerError::kNotConnected;
}
// The request had a token, and a new one can cure the error.
[[nodiscard]] constexpr bool IsRejectedToken(ServerError error) {
  return error == ServerError::kInvalidToken || error == ServerError::kOldAuthRevision;
}
// The same, or it had none.
[[nodiscard]] constexpr bool IsStaleToken(ServerError error) {
  return IsRejectedToken(error) || error == ServerError::kUserEmpty;
}
// A stale or missing token, or a missing permission. The attempt was not applied; an earlier one may have
// been.
[[nodiscard]] constexpr bool IsAuthRefusal(ServerError error) {
  return IsStaleToken(error) || error == ServerError::kPermissionDenied;
}

}  // namespace cairn::kv::client
