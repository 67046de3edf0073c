#include "kv/client/server_error.h"

#include <algorithm>
#include <array>
#include <utility>

namespace cairn::kv::client {
namespace {

using ErrorText = std::pair<std::string_view, ServerError>;  // How the text begins.

// Without the name of the package, since etcd 3.4 sends some errors as "auth: ..." and later ones do not.
constexpr auto kErrorsOfMembers = std::to_array<ErrorText>({
    {"no leader", ServerError::kNoLeader},
    {"too many requests", ServerError::kTooManyRequests},
    {"the data of this member is damaged", ServerError::kAskAnother},
    {"this member is catching up", ServerError::kAskAnother},
    {"this member is stalled", ServerError::kAskAnother},
    {"rpc not supported for learner", ServerError::kLearner},
    {"unhealthy cluster", ServerError::kRefused},
    {"re-configuration failed due to not enough started members", ServerError::kRefused},
    {"not all members have responded", ServerError::kRefused},
    {"not available until", ServerError::kRefused},
    {"this cluster has not loaded etcd's data", ServerError::kRefused},
    {"this cluster follows etcd", ServerError::kRefused},
    {"users and roles cannot be changed", ServerError::kRefused},
    {"request timed out", ServerError::kTimedOut},
    {"the request took effect", ServerError::kTookEffect},
    {"there is no such session", ServerError::kSessionNotFound},
    {"the session has too many cached responses", ServerError::kSessionFull},
    {"the request before this one has not taken effect", ServerError::kSequenceOutOfOrder},
    {"the response to this sequence number was acknowledged", ServerError::kSequenceAcknowledged},
    {"too many sessions are open", ServerError::kTooManySessions},
    {"user name is empty", ServerError::kUserEmpty},
    {"invalid auth token", ServerError::kInvalidToken},
    {"revision of auth store is old", ServerError::kOldAuthRevision},
    {"revision in header is old", ServerError::kOldAuthRevision},
    {"permission denied", ServerError::kPermissionDenied},
    {"authentication failed", ServerError::kLoginFailed},
    {"authentication is not enabled", ServerError::kAuthNotEnabled},
    {"root user does not have root role", ServerError::kRootLacksRole},
    {"user name not found", ServerError::kUserNotFound},
    {"role name already exists", ServerError::kRoleExists},
    {"role name not found", ServerError::kRoleNotFound},
    {"required revision has been compacted", ServerError::kCompacted},
    {"watcher range is empty", ServerError::kEmptyRange},
    {"database space exceeded", ServerError::kNoSpace},
    {"corrupt cluster", ServerError::kCorrupt},
    {"lease already exists", ServerError::kLeaseExists},
    {"requested lease not found", ServerError::kLeaseNotFound},
    {"too many operations in txn request", ServerError::kTooManyOperations},
    {"request is too large", ServerError::kTooLarge},
    {"can only promote a learner member which is in sync", ServerError::kLearnerNotReady},
    {"Peer URLs already exists", ServerError::kPeerUrlExists},
});

constexpr auto kErrorsWithoutPackage = std::to_array<ErrorText>({
    {"failed to connect to all addresses", ServerError::kNotConnected},
    {"grpc: received message larger than max", ServerError::kTooLarge},
    {"the cluster was empty", ServerError::kClusterWasEmpty},
    {"not served on the peer port", ServerError::kPeerPort},
});

ServerError FindError(const auto& table, std::string_view text, ServerError otherwise) {
  const auto found =
      std::ranges::find_if(table, [text](const ErrorText& each) { return text.starts_with(each.first); });
  return found == table.end() ? otherwise : found->second;
}

}  // namespace

ServerError ErrorOf(std::string_view text) {
  // A cancel reason has Go's format: "rpc error: code = PermissionDenied desc = etcdserver: ...".
  constexpr std::string_view kDescription = " desc = ";
  if (const std::size_t at = text.find(kDescription);
      text.starts_with("rpc error: ") && at != std::string_view::npos)
    text.remove_prefix(at + kDescription.size());
  const std::size_t size = text.size();
  for (const std::string_view package : {"etcdserver: ", "cairn: ", "auth: ", "mvcc: "}) {
    if (text.starts_with(package)) text.remove_prefix(package.size());
  }
  return text.size() < size ? FindError(kErrorsOfMembers, text, ServerError::kOther)
                            : FindError(kErrorsWithoutPackage, text, ServerError::kNone);
}

}  // namespace cairn::kv::client
