#pragma once

#include <absl/status/status.h>

namespace cairn::kv::auth {

// Auth errors with etcd's codes and texts, byte for byte: clients match on them.
absl::Status UserEmpty();
absl::Status RoleEmpty();
absl::Status LoginFailed();
absl::Status PermissionNotGiven();
absl::Status InvalidManagement();
absl::Status RootUserMissing();
absl::Status RootRoleMissing();
absl::Status UserExists();
absl::Status UserNotFound();
absl::Status RoleExists();
absl::Status RoleNotFound();
absl::Status RoleNotGranted();
absl::Status PermissionNotGranted();
absl::Status NotEnabled();
absl::Status PermissionDenied();
absl::Status InvalidToken();
absl::Status UserHasNoPassword();

// The request has no valid user. It was not executed, and may succeed after a login.
bool NeedsLogin(const absl::Status& status);
// NeedsLogin(), or a missing permission. Matches the text, because Lock and Election change the code.
bool IsDenial(const absl::Status& status);

}  // namespace cairn::kv::auth
