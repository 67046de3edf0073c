#pragma once

#include <absl/functional/any_invocable.h>
#include <fmt/format.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etcd/rpc.grpc.pb.h"
#include "kv/apply/database.h"
#include "kv/lease/lease_table.h"
#include "kv/lease/promises.h"
#include "kv/model/message_writer.h"
#include "kv/watch/hub.h"
#include "tests/eventually.h"
#include "tests/kv/api/core_server.h"
#include "tests/kv/api/fake_group.h"
#include "tests/kv/api/snapshot_of.h"
#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv::api {

// The server on the real store, state machine and watch hub, in memory; only Raft is a fake.
class ApiOnDatabase : public testing::Test {
 protected:
  explicit ApiOnDatabase(ApiOptions options = {}) {
    Members members;
    members.config.voters = {raft::NodeId{1}};
    members.members.resize(1);
    members.members[0].id = raft::NodeId{1};
    test::InitializeAt(kSupportedClusterVersion, store_directory_, members);
    database_ = KvDatabase::OpenInMemory(store_directory_, {}, members).value();
    const MemberIdentity identity = {
        .cluster_id = 9, .member_id = 1, .raft_term = [] { return 1; }, .leader_id = [] { return 2; }};
    hub_ = Hub::Create(database_->reader(), identity, {});
    database_->SetFeed(hub_.get());
    group_ = std::make_unique<FakeGroup>([this](const Payload& command) { return Apply(command); });
    options.listen = {{.host = "127.0.0.1", .port = 0}};
    options.election_timeout = std::chrono::milliseconds(100);
    options.min_stream_grace = std::chrono::milliseconds(300);
    options.lease_clock = [this] { return LeasePromise::Time(std::chrono::milliseconds(lease_clock_ms_)); };
    options.pollers = 2;  // So that calls really are spread.
    server_ =
        CoreServer::Start(
            options,
            {.group = *group_,
             .reader = database_->reader(),
             .hub = *hub_,
             .identity = identity,
             .members = [this] { return others_ != nullptr ? others_ : database_->members(); },
             .alarms = [this] { return database_->alarms(); },
             .corruption_state = &corruption_state_,
             .space_account = &space_account_,
             .maintenance = {.when_compacted =
                                 [this](Revision revision, absl::AnyInvocable<void(absl::Status)> done) {
                                   database_->WhenCompacted(revision, std::move(done));
                                 },
                             .digest =
                                 [this](raft::Index index) {
                                   return index == raft::Index{0} ? database_->digest() : DigestAfter(index);
                                 },
                             .open_snapshot = SnapshotOf([this] { return database_->MakeImage(); }),
                             .defragment = [this] { return database_->Defragment(); }},
             .metrics = {.lease_counts = &database_->lease_counts()},
             .degradation = degradation_})
            .value();
    channel_ = grpc::CreateChannel("127.0.0.1:" + std::to_string(server_->ports().at(0)),
                                   grpc::InsecureChannelCredentials());
    kv_ = etcdserverpb::KV::NewStub(channel_);
    lease_ = etcdserverpb::Lease::NewStub(channel_);
  }

  ~ApiOnDatabase() override {
    group_->Release();  // Held requests must complete before the server is destroyed.
    // The server would wait a second for an idle client to disconnect.
    kv_.reset();
    lease_.reset();
    channel_.reset();
    server_.reset();
    group_.reset();  // No more Apply().
    database_->SetFeed(nullptr);
  }

  std::optional<StateDigest> DigestAfter(raft::Index index) {
    const std::optional<std::uint64_t> value = database_->DigestAt(index);
    if (!value) return std::nullopt;
    return StateDigest{.index = index, .value = *value};
  }

  // One entry after the other, on the group's thread.
  absl::StatusOr<std::unique_ptr<raft::ApplyResult>> Apply(const Payload& command) {
    absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result = absl::InternalError("not answered");
    raft::ApplyItem item;
    item.entry.id = {.term = raft::Term{1}, .index = raft::Index{++index_}};
    item.entry.time = ClusterTime{time_ms_};
    item.entry.kind = raft::EntryKind::kCommand;
    item.entry.payload = command;
    item.done = [&](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> done) { result = std::move(done); };
    std::vector<raft::ApplyItem> items;
    items.push_back(std::move(item));
    const absl::Status applied = database_->state_machine().Apply(items);
    EXPECT_TRUE(applied.ok()) << applied;
    if (responses_to_lose_ > 0) {
      --responses_to_lose_;
      if (after_loss_) after_loss_();
      return raft::MakeRaftError(raft::RaftError::kUnknown, "the leader changed");
    }
    return result;
  }

  // Fails rather than hangs.
  static void SetDeadline(grpc::ClientContext& context) {
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
  }

  grpc::Status Put(const std::string& key, const std::string& value,
                   etcdserverpb::PutResponse* response = nullptr, std::int64_t lease = 0) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    request.set_value(value);
    request.set_lease(lease);
    request.set_prev_kv(true);
    etcdserverpb::PutResponse ignored;
    grpc::ClientContext context;
    SetDeadline(context);
    return kv_->Put(&context, request, response != nullptr ? response : &ignored);
  }

  etcdserverpb::RangeResponse Range(const std::string& key, const std::string& end,
                                    std::int64_t revision = 0) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    request.set_revision(revision);
    etcdserverpb::RangeResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = kv_->Range(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return response;
  }

  void Delete(const std::string& key, const std::string& end = "") {
    etcdserverpb::DeleteRangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    etcdserverpb::DeleteRangeResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = kv_->DeleteRange(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
  }

  void Compact(std::int64_t revision) {
    etcdserverpb::CompactionRequest request;
    request.set_revision(revision);
    request.set_physical(true);
    etcdserverpb::CompactionResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = kv_->Compact(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
  }

  void GrantLease(std::int64_t id) {
    etcdserverpb::LeaseGrantRequest request;
    request.set_id(id);
    request.set_ttl(600);
    etcdserverpb::LeaseGrantResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = lease_->LeaseGrant(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
  }

  void RevokeLease(std::int64_t id) {
    etcdserverpb::LeaseRevokeRequest request;
    request.set_id(id);
    etcdserverpb::LeaseRevokeResponse response;
    grpc::ClientContext context;
    SetDeadline(context);
    const grpc::Status status = lease_->LeaseRevoke(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
  }

  // The keys below `name` + '/', from the store itself.
  std::vector<std::string> KeysBelow(const std::string& name) {
    etcdserverpb::RangeRequest request;
    request.set_key(name + "/");
    request.set_range_end(name + "0");
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(response.ParseFromString(Flatten(database_->reader().Range(request, {}).value().body)));
    std::vector<std::string> keys;
    for (const mvccpb::KeyValue& kv : response.kvs()) keys.push_back(kv.key());
    return keys;
  }

  std::int64_t CurrentRevision() { return database_->reader().current_revision().value(); }

  // Waits for `count` lock or election waiters; each watches its own key and its predecessor.
  testing::AssertionResult AwaitWaiters(std::size_t count) {
    if (Eventually([&] { return hub_->counts().watchers == 2 * count; })) return testing::AssertionSuccess();
    return testing::AssertionFailure() << hub_->counts().watchers << " watches";
  }

  static void ExpectStatus(const grpc::Status& status, grpc::StatusCode code, const std::string& message) {
    EXPECT_EQ(status.error_code(), code) << status.error_message();
    EXPECT_EQ(status.error_message(), message);
  }

  std::uint64_t index_ = 0;
  std::atomic<std::uint64_t> time_ms_{0};        // The cluster time of the next entries.
  std::atomic<std::int64_t> lease_clock_ms_{0};  // The member's own time, by which promises age.
  std::atomic<int> responses_to_lose_{0};        // The results of this many commands are dropped.
  std::function<void()> after_loss_;             // On the group's thread; set before.
  CorruptionState corruption_state_;
  const std::shared_ptr<Degradation> degradation_ = std::make_shared<Degradation>();
  SpaceAccount space_account_{raft::NodeId{1}};
  std::shared_ptr<const Members> others_;  // A larger cluster's members. Null: a single member.
  MemoryStoreDirectory store_directory_;
  std::unique_ptr<KvDatabase> database_;
  std::unique_ptr<Hub> hub_;
  std::unique_ptr<FakeGroup> group_;
  std::unique_ptr<CoreServer> server_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
  std::unique_ptr<etcdserverpb::Lease::Stub> lease_;
};

}  // namespace cairn::kv::api
