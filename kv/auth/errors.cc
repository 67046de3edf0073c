#include "kv/auth/errors.h"

namespace cairn::kv::auth {

absl::Status UserEmpty() { return absl::InvalidArgumentError("etcdserver: user name is empty"); }
absl::Status RoleEmpty() { return absl::InvalidArgumentError("etcdserver: role name is empty"); }
absl::Status LoginFailed() {
  return absl::InvalidArgumentError("etcdserver: authentication failed, invalid user ID or password");
}
absl::Status PermissionNotGiven() { return absl::InvalidArgumentError("etcdserver: permission not given"); }
absl::Status InvalidManagement() { return absl::InvalidArgumentError("etcdserver: invalid auth management"); }
absl::Status RootUserMissing() {
  return absl::FailedPreconditionError("etcdserver: root user does not exist");
}
absl::Status RootRoleMissing() {
  return absl::FailedPreconditionError("etcdserver: root user does not have root role");
}
absl::Status UserExists() { return absl::FailedPreconditionError("etcdserver: user name already exists"); }
absl::Status UserNotFound() { return absl::FailedPreconditionError("etcdserver: user name not found"); }
absl::Status RoleExists() { return absl::FailedPreconditionError("etcdserver: role name already exists"); }
absl::Status RoleNotFound() { return absl::FailedPreconditionError("etcdserver: role name not found"); }
absl::Status RoleNotGranted() {
  return absl::FailedPreconditionError("etcdserver: role is not granted to the user");
}
absl::Status PermissionNotGranted() {
  return absl::FailedPreconditionError("etcdserver: permission is not granted to the role");
}
absl::Status NotEnabled() {
  return absl::FailedPreconditionError("etcdserver: authentication is not enabled");
}
absl::Status PermissionDenied() { return absl::PermissionDeniedError("etcdserver: permission denied"); }
absl::Status InvalidToken() { return absl::UnauthenticatedError("etcdserver: invalid auth token"); }
absl::Status UserHasNoPassword() {
  return absl::UnknownError("auth: authentication failed, password was given for no password user");
}

bool NeedsLogin(const absl::Status& status) {
  return !status.ok() &&
         (status.message() == UserEmpty().message() || status.message() == InvalidToken().message());
}

bool IsDenial(const absl::Status& status) {
  return !status.ok() && (NeedsLogin(status) || status.message() == PermissionDenied().message());
}

}  // namespace cairn::kv::auth
