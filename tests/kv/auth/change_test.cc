#include <tuple>

#include "kv/auth/errors.h"
#include "tests/kv/auth/changes.h"

namespace cairn::kv::auth {
namespace {

TEST(AuthChanges, HaveEtcdsErrorsAndRevisions) {
  const std::vector<std::tuple<std::string, absl::Status, std::uint64_t>> steps = {
      {"ENABLE", RootUserMissing(), 1},
      {"DISABLE", {}, 1},
      {"ADD_USER", UserEmpty(), 1},
      {"ADD_USER user:'root'", {}, 2},
      {"ADD_USER user:'root'", UserExists(), 2},
      {"ENABLE", RootRoleMissing(), 2},
      {"GRANT_ROLE user:'root' role:'r'", RoleNotFound(), 2},
      {"GRANT_ROLE user:'root' role:'root'", {}, 3},
      {"GRANT_ROLE user:'root' role:'root'", {}, 3},
      {"ENABLE", {}, 3},
      {"DELETE_USER user:'root'", InvalidManagement(), 3},
      {"DELETE_ROLE role:'root'", InvalidManagement(), 3},
      {"REVOKE_ROLE user:'root' role:'root'", InvalidManagement(), 3},
      {"ADD_ROLE", RoleEmpty(), 3},
      {"ADD_ROLE role:'r'", {}, 4},
      {"ADD_ROLE role:'r'", RoleExists(), 4},
      {"GRANT_PERMISSION role:'r'", PermissionNotGiven(), 4},
      {"GRANT_PERMISSION role:'r' permission{}", InvalidManagement(), 4},
      {"GRANT_PERMISSION role:'r' permission{key:'b' range_end:'a'}", InvalidManagement(), 4},
      {"GRANT_PERMISSION role:'r' permission{key:'b' permType:9}", InvalidManagement(), 4},
      {"GRANT_PERMISSION role:'r' permission{key:'b'}", {}, 5},
      {"REVOKE_PERMISSION role:'r' permission{key:'b' range_end:'c'}", PermissionNotGranted(), 5},
      {"GRANT_ROLE user:'root' role:'r'", {}, 6},
      {"DELETE_ROLE role:'r'", {}, 7},
      {"REVOKE_ROLE user:'root' role:'r'", RoleNotGranted(), 7},
      {"DISABLE", {}, 8},
      {"DELETE_USER user:'root'", {}, 9},
      {"CHANGE_PASSWORD user:'root'", UserNotFound(), 9},
  };
  State state;
  for (const auto& [text, status, revision] : steps) {
    const absl::StatusOr<State> after = StateAfter(state, ChangeOf(text));
    EXPECT_EQ(after.status(), status) << text;
    if (after.ok()) state = *after;
    EXPECT_EQ(state.revision, revision) << text;
  }
  EXPECT_EQ(state.users.bytes() + state.roles.bytes(), 0U);
}

TEST(AuthChanges, AFullStateCanOnlyShrink) {
  State state;
  EXPECT_TRUE(absl::IsInvalidArgument(
      StateAfter(state, ChangeOf("ADD_USER user:'" + std::string(kMaxNameBytes + 1, 'u') + "'")).status()));
  state.users.Put({.name = std::string(kMaxStateBytes, 'u')});
  state.roles.Put(Role("old", {}));
  EXPECT_TRUE(absl::IsResourceExhausted(StateAfter(state, ChangeOf("ADD_ROLE role:'new'")).status()));
  EXPECT_TRUE(StateAfter(state, ChangeOf("DELETE_ROLE role:'old'")).ok());
}

}  // namespace
}  // namespace cairn::kv::auth
