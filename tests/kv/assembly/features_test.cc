// The table of RPCs, as a running member with all features has it.
#include "kv/assembly/features.h"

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
#include "kv/api/backend/backend.h"
#include "kv/feature/etcd/takeover/forwarded_calls.h"
#include "kv/feature/etcd/takeover/member_phase.h"
#include "kv/feature/etcd/takeover/migration_service.h"
#include "kv/node/node.h"
#include "kv/node/ports.h"
#include "tests/kv/assembly/member_settings.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::assembly {
namespace {

using api::AccessLevel;
using api::Method;
using etcd::takeover::MemberPhase;

class ObservedFeatures final : public node::Features {
 public:
  ObservedFeatures(std::unique_ptr<node::Features> all, api::MethodTable*& methods)
      : all_(std::move(all)), methods_(methods) {}

  absl::Status Open(const Settings& settings) override { return all_->Open(settings); }
  [[nodiscard]] StoreObserver* store_observer() const override { return all_->store_observer(); }
  void ReleaseHistory(absl::Duration timeout) override { all_->ReleaseHistory(timeout); }
  absl::Status AddParts(node::PartContext& member, std::vector<std::unique_ptr<node::Part>>& parts) override {
    parts.push_back(std::make_unique<Observer>(methods_));
    return all_->AddParts(member, parts);
  }

 private:
  struct Observer final : node::Part {
    explicit Observer(api::MethodTable*& table) : methods(table) {}
    void Register(api::Backend& backend) override { methods = &backend.methods; }
    api::MethodTable*& methods;
  };

  const std::unique_ptr<node::Features> all_;
  api::MethodTable*& methods_;
};

class AllMethods : public ::testing::Test {
 protected:
  void SetUp() override {
    auto node = node::Node::Start(
        settings_, node::DetectResources(settings_), std::make_shared<raft::MachineClock>(), ports_,
        std::make_unique<ObservedFeatures>(MakeFeatures(repairs_, repairable_), methods_), std::nullopt,
        [](const absl::Status& fatal) { ADD_FAILURE() << fatal; });
    ASSERT_TRUE(node.ok()) << node.status();
    node_ = *std::move(node);
  }

  test::TempDirectory directory_;
  const Settings settings_ = SettingsIn(directory_.path() + "/member");
  const RepairHistory repairs_{};
  std::optional<Damage> repairable_;
  node::Ports ports_{settings_};
  api::MethodTable* methods_ = nullptr;
  std::unique_ptr<node::Node> node_;
};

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

TEST_F(AllMethods, AreThoseOfTheDefinitionsWithTheirShapes) {
  std::set<std::string> listed;
  for (const Method* const method : methods_->of_clients())
    listed.insert(std::string(method->path) + " " + std::string(RpcTypeName(method->type)));
  EXPECT_EQ(listed, DefinedMethods());
}

TEST_F(AllMethods, ThatCheckAPermissionNameTheirKeysForTheAudit) {
  // These name only leases, users or roles.
  const std::set<std::string_view> without_keys = {"LeaseKeepAlive", "LeaseLeases", "UserGet", "RoleGet"};
  for (const Method* const method : methods_->of_clients()) {
    if (method->access != AccessLevel::kPermission && method->access != AccessLevel::kPerWatch) continue;
    EXPECT_NE(method->keys != nullptr, without_keys.contains(method->name)) << method->path;
  }
}

TEST_F(AllMethods, ThatNeedPrivilegesWaitForEtcdsUsers) {
  for (const Method& method : methods_->rows()) {
    // The migration's calls only report until the data is loaded.
    if (method.access <= AccessLevel::kUser || method.service == etcd::takeover::kMigrationService) continue;
    EXPECT_FALSE(CheckOffers(MemberPhase::kEmpty, method.needs).ok()) << method.path;
    EXPECT_FALSE(CheckOffers(MemberPhase::kNoFlag, method.needs).ok()) << method.path;
  }
}

// A change that was neither relayed nor forwarded by the group would be lost at the cut-over.
TEST_F(AllMethods, ThatChangeUsersAreRelayedWhileFollowingEtcd) {
  int relayed = 0;
  for (const Method& method : methods_->rows()) {
    const bool is_relayed = etcd::takeover::ForwardedCalls::Serves(method);
    if (method.service == api::services::kAuth && method.audited) {
      EXPECT_TRUE(is_relayed) << method.path;
    }
    if (!is_relayed) continue;
    ++relayed;
    EXPECT_TRUE(method.unary && CheckOffers(MemberPhase::kFollowing, method.needs).ok()) << method.path;
  }
  EXPECT_EQ(relayed, 18);  // The relay knows them by their names alone, which no other service may have.
}

TEST(Method, WithoutStatedNeedsWaitsForTheEndOfATakeover) {
  const Method row{.path = "/new.Service/Call", .access = AccessLevel::kNothing};
  using enum MemberPhase;
  for (const MemberPhase phase : {kEmpty, kLoading, kFollowing, kVerifying, kFenced, kNoFlag})
    EXPECT_FALSE(CheckOffers(phase, row.needs).ok());
  EXPECT_TRUE(CheckOffers(kIndependent, row.needs).ok());
}

}  // namespace
}  // namespace cairn::kv::assembly
