#include "kv/client/auth.h"

namespace cairn::kv::client {

absl::StatusOr<pb::AuthEnableResponse> Auth::Enable(const CallOptions& options) {
  return caller_.Call(CallKind::kWrite, options, std::nullopt, pb::AuthEnableRequest(),
                      &pb::Auth::Stub::AuthEnable);
}

absl::StatusOr<pb::AuthDisableResponse> Auth::Disable(const CallOptions& options) {
  return caller_.Call(CallKind::kWrite, options, std::nullopt, pb::AuthDisableRequest(),
                      &pb::Auth::Stub::AuthDisable);
}

absl::StatusOr<pb::AuthStatusResponse> Auth::Status(const CallOptions& options) {
  return caller_.Call(CallKind::kRead, options, std::nullopt, pb::AuthStatusRequest(),
                      &pb::Auth::Stub::AuthStatus);
}

absl::StatusOr<pb::AuthenticateResponse> Auth::Authenticate(const std::string& user,
                                                            const std::string& password,
                                                            const CallOptions& options) {
  pb::AuthenticateRequest request;
  request.set_name(user);
  request.set_password(password);
  return caller_.Call(CallKind::kRead, options, std::nullopt, request, &pb::Auth::Stub::Authenticate);
}

absl::StatusOr<pb::AuthUserAddResponse> Auth::UserAdd(const std::string& user,
                                                      const std::optional<std::string>& password,
                                                      const CallOptions& options) {
  pb::AuthUserAddRequest request;
  request.set_name(user);
  request.set_password(password.value_or(""));
  request.mutable_options()->set_no_password(!password.has_value());
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Auth::Stub::UserAdd);
}

absl::StatusOr<pb::AuthUserGetResponse> Auth::UserGet(const std::string& user, const CallOptions& options) {
  pb::AuthUserGetRequest request;
  request.set_name(user);
  return caller_.Call(CallKind::kRead, options, std::nullopt, request, &pb::Auth::Stub::UserGet);
}

absl::StatusOr<pb::AuthUserListResponse> Auth::UserList(const CallOptions& options) {
  return caller_.Call(CallKind::kRead, options, std::nullopt, pb::AuthUserListRequest(),
                      &pb::Auth::Stub::UserList);
}

absl::StatusOr<pb::AuthUserDeleteResponse> Auth::UserDelete(const std::string& user,
                                                            const CallOptions& options) {
  pb::AuthUserDeleteRequest request;
  request.set_name(user);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Auth::Stub::UserDelete);
}

absl::StatusOr<pb::AuthUserChangePasswordResponse> Auth::UserChangePassword(const std::string& user,
                                                                            const std::string& password,
                                                                            const CallOptions& options) {
  pb::AuthUserChangePasswordRequest request;
  request.set_name(user);
  request.set_password(password);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Auth::Stub::UserChangePassword);
}

absl::StatusOr<pb::AuthUserGrantRoleResponse> Auth::UserGrantRole(const std::string& user,
                                                                  const std::string& role,
                                                                  const CallOptions& options) {
  pb::AuthUserGrantRoleRequest request;
  request.set_user(user);
  request.set_role(role);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Auth::Stub::UserGrantRole);
}

absl::StatusOr<pb::AuthUserRevokeRoleResponse> Auth::UserRevokeRole(const std::string& user,
                                                                    const std::string& role,
                                                                    const CallOptions& options) {
  pb::AuthUserRevokeRoleRequest request;
  request.set_name(user);
  request.set_role(role);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Auth::Stub::UserRevokeRole);
}

absl::StatusOr<pb::AuthRoleAddResponse> Auth::RoleAdd(const std::string& role, const CallOptions& options) {
  pb::AuthRoleAddRequest request;
  request.set_name(role);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Auth::Stub::RoleAdd);
}

absl::StatusOr<pb::AuthRoleGetResponse> Auth::RoleGet(const std::string& role, const CallOptions& options) {
  pb::AuthRoleGetRequest request;
  request.set_role(role);
  return caller_.Call(CallKind::kRead, options, std::nullopt, request, &pb::Auth::Stub::RoleGet);
}

absl::StatusOr<pb::AuthRoleListResponse> Auth::RoleList(const CallOptions& options) {
  return caller_.Call(CallKind::kRead, options, std::nullopt, pb::AuthRoleListRequest(),
                      &pb::Auth::Stub::RoleList);
}

absl::StatusOr<pb::AuthRoleDeleteResponse> Auth::RoleDelete(const std::string& role,
                                                            const CallOptions& options) {
  pb::AuthRoleDeleteRequest request;
  request.set_role(role);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Auth::Stub::RoleDelete);
}

absl::StatusOr<pb::AuthRoleGrantPermissionResponse> Auth::RoleGrantPermission(
    const std::string& role, const authpb::Permission& permission, const CallOptions& options) {
  pb::AuthRoleGrantPermissionRequest request;
  request.set_name(role);
  *request.mutable_perm() = permission;
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request, &pb::Auth::Stub::RoleGrantPermission);
}

absl::StatusOr<pb::AuthRoleRevokePermissionResponse> Auth::RoleRevokePermission(const std::string& role,
                                                                                const std::string& key,
                                                                                const std::string& range_end,
                                                                                const CallOptions& options) {
  pb::AuthRoleRevokePermissionRequest request;
  request.set_role(role);
  request.set_key(key);
  request.set_range_end(range_end);
  return caller_.Call(CallKind::kWrite, options, std::nullopt, request,
                      &pb::Auth::Stub::RoleRevokePermission);
}

}  // namespace cairn::kv::client
