#include "kv/api/protocol/errors.h"

#include <fmt/format.h>

#include <string>

#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/replica/group.h"

namespace cairn::kv::api {
namespace {

absl::Status FromRaft(raft::RaftError error) {
  switch (error) {
    case raft::RaftError::kNoLeader:
      return errors::NoLeader();
    case raft::RaftError::kLost:
      // The proposal had no effect, but etcd has no definite error for that. On this one, clients retry reads
      // and treat a write's outcome as unknown, which is safe.
      return errors::TimeoutLeaderFailure();
    case raft::RaftError::kUnknown:
      return errors::TimeoutConnectionLost();
    case raft::RaftError::kTimeout:
      return errors::Timeout();
    case raft::RaftError::kOverloaded:
      return errors::TooManyRequests();
    case raft::RaftError::kTooLarge:
      return errors::RequestTooLarge();
    case raft::RaftError::kStopped:
      return errors::Stopped();
    case raft::RaftError::kReadInterrupted:
      return errors::LeaderChanged();
  }
  CAIRN_ASSERT(false, "RaftError {}", static_cast<int>(error));
}

}  // namespace

absl::Status ToEtcdError(const absl::Status& status) {
  if (const auto error = raft::RaftErrorOf(status)) return FromRaft(*error);
  return status;
}

absl::Status DeadlinePassed() { return absl::DeadlineExceededError("context deadline exceeded"); }
absl::Status RequestCanceled() { return absl::CancelledError("etcdserver: request canceled"); }
absl::Status InvalidClientApiVersion() {
  return absl::InvalidArgumentError("etcdserver: invalid client api version");
}
absl::Status RequestMissing() { return absl::InternalError("grpc: the request is missing"); }
absl::Status TransferTookTooLong() {
  return absl::UnknownError("etcdserver: request timed out, leader transfer took too long");
}

absl::Status MessageTooLarge(std::size_t bytes, std::size_t limit) {
  return absl::ResourceExhaustedError(
      fmt::format("grpc: received message larger than max ({} vs. {})", bytes, limit));
}

absl::Status MalformedRequest(std::string_view message_type) {
  return absl::InternalError(fmt::format("grpc: the request is not a valid {}", message_type));
}

absl::Status NotImplemented(std::string_view method, std::string_view reason) {
  return absl::UnimplementedError(fmt::format("cairn does not have {} yet: {}", method, reason));
}

absl::Status UnknownMethod(std::string_view method) {
  // The name is untrusted, and a status message must be printable.
  std::string printable(method.substr(0, 200));
  for (char& c : printable) {
    if (c < ' ' || c > '~') c = '?';
  }
  return absl::UnimplementedError(fmt::format("unknown method {}", printable));
}

absl::Status RetriedByGoClient() { return absl::UnavailableError("there is no connection available"); }

absl::Status ForGoClient(absl::Status status, const Method& method, std::string_view api_version) {
  if (api_version.empty()) return status;
  if (status == errors::NotSupportedForLearner() && api_version.size() == 3 && api_version < "3.6") {
    return absl::UnavailableError(status.message());
  }
  if ((status == errors::Quarantined() || status == errors::Stalled()) && method.in_session)
    return RetriedByGoClient();
  return status;
}

}  // namespace cairn::kv::api
