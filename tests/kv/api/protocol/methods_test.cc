#include "kv/api/protocol/methods.h"

#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "kv/api/access/access_control.h"
#include "kv/api/services/services.h"

namespace cairn::kv::api {
namespace {

template <class Row>
concept CompilesWithoutAccess = requires { Row{.path = "/a.B/C"}; };
static_assert(!CompilesWithoutAccess<Method>);

TEST(Methods, WithoutARequirementAreDeniedToAllButRoot) {
  const auto state = std::make_shared<auth::State>(auth::State{.enabled = true});
  state->users.Put({.name = "root", .roles = {"root"}});
  state->users.Put({.name = "user"});
  const AuthDependencies deps{.state = [&state] { return std::shared_ptr<const auth::State>(state); }};
  const AccessControl access(deps);
  EXPECT_EQ(access.Check({.principal = {.user = "root"}}, AccessLevel::kPermission), absl::OkStatus());
  EXPECT_EQ(access.Check({.principal = {.user = "user"}}, AccessLevel::kPermission),
            auth::PermissionDenied());
}

TEST(Methods, AreFoundOnlyOnThePortsThatServeThem) {
  MethodTable methods;
  AddCoreMethods(methods);
  for (const Method* const method : methods.of_clients()) EXPECT_EQ(methods.Find(method->path), method);
  EXPECT_EQ(methods.Find("/etcdserverpb.KV/Get"), nullptr);
  EXPECT_EQ(methods.Find(""), nullptr);
  EXPECT_EQ(methods.FindForPeer("/etcdserverpb.KV/Range"), nullptr);
  EXPECT_EQ(methods.Find("/cairn.kv.v1.MemberChanges/Make"), nullptr);
  EXPECT_NE(methods.FindForPeer("/cairn.kv.v1.MemberChanges/Make"), nullptr);
}

TEST(MethodsDeathTest, ARowNeedsAHandlerAndAPathOfItsOwn) {
  MethodTable methods;
  AddKvMethods(methods);
  EXPECT_DEATH(AddKvMethods(methods), "has two rows");
  EXPECT_DEATH(methods.Add({.path = "/a.B/C", .access = AccessLevel::kRoot}), "lacks a handler");
}

}  // namespace
}  // namespace cairn::kv::api
