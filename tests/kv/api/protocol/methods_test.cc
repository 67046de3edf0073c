#include "kv/api/protocol/methods.h"

#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "cairn/diagnosis.pb.h"
#include "cairn/follow.pb.h"
#include "cairn/history.pb.h"
#include "cairn/members.pb.h"
#include "cairn/session.pb.h"
#include "cairn/tokens.pb.h"
#include "cairn/usage.pb.h"
#include "etcd/rpc.pb.h"
#include "etcd/v3election.pb.h"
#include "etcd/v3lock.pb.h"
#include "health/health.pb.h"
#include "kv/api/access/access_control.h"

namespace cairn::kv::api {
namespace {

// What the definitions say, so that a method added there is not forgotten in the table.
std::set<std::string> DefinedMethods() {
  std::set<std::string> defined;
  for (const google::protobuf::FileDescriptor* file :
       {etcdserverpb::RangeRequest::descriptor()->file(), v3lockpb::LockRequest::descriptor()->file(),
        v3electionpb::CampaignRequest::descriptor()->file(), cairn::v1::ResolveRequest::descriptor()->file(),
        cairn::v1::PrefixSizesRequest::descriptor()->file(),
        grpc::health::v1::HealthCheckRequest::descriptor()->file(),
        cairn::v1::ReplaceRequest::descriptor()->file(), cairn::v1::DiagnoseRequest::descriptor()->file(),
        cairn::v1::MigrationRequest::descriptor()->file(), cairn::v1::LogoutRequest::descriptor()->file(),
        cairn::v1::OpenSessionRequest::descriptor()->file()}) {
    for (int s = 0; s < file->service_count(); ++s) {
      for (int m = 0; m < file->service(s)->method_count(); ++m) {
        const google::protobuf::MethodDescriptor* method = file->service(s)->method(m);
        const std::string shape = method->client_streaming()   ? "bidi_stream"
                                  : method->server_streaming() ? "server_stream"
                                                               : "unary";
        defined.insert("/" + std::string(file->service(s)->full_name()) + "/" + std::string(method->name()) +
                       " " + shape);
      }
    }
  }
  return defined;
}

TEST(Methods, AreThoseOfTheDefinitionsWithTheirShapes) {
  std::set<std::string> listed;
  for (const Method& method : Methods()) {
    listed.insert(method.path + " " + std::string(RpcTypeName(method.type)));
  }
  EXPECT_EQ(listed, DefinedMethods());
}

TEST(Methods, EachHasARowInTheAccessTable) {
  for (MethodIndex i = 0; i < kMethods; ++i)
    EXPECT_NE(RuleFor(i).level, AccessLevel::kUnlisted) << Methods()[i].path;
  EXPECT_EQ(RuleFor(Surface::kPeerRpc, "/etcdserverpb.KV/Range").level, AccessLevel::kUnlisted);
  EXPECT_EQ(RuleFor(Surface::kHttp, "/metrics/more").level, AccessLevel::kUnlisted);
}

TEST(Methods, WithoutARowOrARequirementAreDenied) {
  const auto state = std::make_shared<auth::State>(auth::State{.enabled = true});
  state->users.Put({.name = "root", .roles = {"root"}});
  state->users.Put({.name = "user"});
  const AuthDependencies deps{.state = [&state] { return std::shared_ptr<const auth::State>(state); }};
  const AccessControl access(deps);
  EXPECT_EQ(access.Check({.principal = {.user = "root"}}, AccessLevel::kUnlisted), auth::PermissionDenied());
  EXPECT_EQ(access.Check({.principal = {.user = "user"}}, AccessLevel::kPermission),
            auth::PermissionDenied());
}

TEST(Methods, AreFoundByPath) {
  for (MethodIndex i = 0; i < kMethods; ++i) EXPECT_EQ(FindMethod(Methods()[i].path), i);
  EXPECT_EQ(FindMethod("/etcdserverpb.KV/Get"), std::nullopt);
  EXPECT_EQ(FindMethod(""), std::nullopt);
}

}  // namespace
}  // namespace cairn::kv::api
