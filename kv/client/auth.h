#pragma once

#include <optional>
#include <string>

#include "kv/client/call.h"

namespace cairn::kv::client {

// Manages users and roles. To log in, set ChannelOptions::user. A change with an unknown outcome is not
// retried, because a second one could undo another administrator's. Thread-safe.
class Auth {
 public:
  explicit Auth(Caller& caller) : caller_(caller) {}  // `caller` must outlive it.

  absl::StatusOr<pb::AuthEnableResponse> Enable(const CallOptions& options = {});
  absl::StatusOr<pb::AuthDisableResponse> Disable(const CallOptions& options = {});
  absl::StatusOr<pb::AuthStatusResponse> Status(const CallOptions& options = {});
  // Returns a token, and does not change the user of this client.
  absl::StatusOr<pb::AuthenticateResponse> Authenticate(const std::string& user, const std::string& password,
                                                        const CallOptions& options = {});

  // A user without a password is identified only by a client certificate.
  absl::StatusOr<pb::AuthUserAddResponse> UserAdd(const std::string& user,
                                                  const std::optional<std::string>& password,
                                                  const CallOptions& options = {});
  absl::StatusOr<pb::AuthUserGetResponse> UserGet(const std::string& user, const CallOptions& options = {});
  absl::StatusOr<pb::AuthUserListResponse> UserList(const CallOptions& options = {});
  absl::StatusOr<pb::AuthUserDeleteResponse> UserDelete(const std::string& user,
                                                        const CallOptions& options = {});
  absl::StatusOr<pb::AuthUserChangePasswordResponse> UserChangePassword(const std::string& user,
                                                                        const std::string& password,
                                                                        const CallOptions& options = {});
  absl::StatusOr<pb::AuthUserGrantRoleResponse> UserGrantRole(const std::string& user,
                                                              const std::string& role,
                                                              const CallOptions& options = {});
  absl::StatusOr<pb::AuthUserRevokeRoleResponse> UserRevokeRole(const std::string& user,
                                                                const std::string& role,
                                                                const CallOptions& options = {});

  absl::StatusOr<pb::AuthRoleAddResponse> RoleAdd(const std::string& role, const CallOptions& options = {});
  absl::StatusOr<pb::AuthRoleGetResponse> RoleGet(const std::string& role, const CallOptions& options = {});
  absl::StatusOr<pb::AuthRoleListResponse> RoleList(const CallOptions& options = {});
  absl::StatusOr<pb::AuthRoleDeleteResponse> RoleDelete(const std::string& role,
                                                        const CallOptions& options = {});
  absl::StatusOr<pb::AuthRoleGrantPermissionResponse> RoleGrantPermission(
      const std::string& role, const authpb::Permission& permission, const CallOptions& options = {});
  // The range must be exactly one that was granted.
  absl::StatusOr<pb::AuthRoleRevokePermissionResponse> RoleRevokePermission(const std::string& role,
                                                                            const std::string& key,
                                                                            const std::string& range_end,
                                                                            const CallOptions& options = {});

 private:
  Caller& caller_;
};

}  // namespace cairn::kv::client
