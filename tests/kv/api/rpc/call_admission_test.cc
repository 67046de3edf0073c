#include "kv/api/rpc/call_admission.h"

#include <gmock/gmock.h>

#include <future>
#include <map>
#include <thread>

#include "kv/client/endpoint.h"
#include "kv/client/retry.h"
#include "tests/eventually.h"
#include "tests/kv/api/api_test_base.h"

namespace cairn::kv::api {
namespace {

// What calls get from a member that is starting, or lacks a leader.

class LeaderRules : public ApiTest {
 protected:
  using Metadata = std::map<std::string, std::string>;
  static Metadata HasLeader() { return {{"hasleader", "true"}}; }

  ~LeaderRules() override { server_.reset(); }  // It reads is_current_.

  void StartUnconfirmed() {
    confirm_start_ = [this](raft::ReadDone done) {
      done(is_current_ ? absl::OkStatus() : absl::UnavailableError("not yet"));
    };
    Start();
  }

  static void Prepare(grpc::ClientContext& context, const Metadata& metadata) {
    SetDeadline(context);
    for (const auto& [name, value] : metadata) context.AddMetadata(name, value);
  }

  // These return the error's message, which is empty after a success.
  std::string PutError(const Metadata& metadata) {
    grpc::ClientContext context;
    Prepare(context, metadata);
    etcdserverpb::PutRequest request;
    request.set_key("k");
    etcdserverpb::PutResponse response;
    return kv_->Put(&context, request, &response).error_message();
  }
  std::string WatchError(const Metadata& metadata) {
    grpc::ClientContext context;
    Prepare(context, metadata);
    const auto stream = watch_->Watch(&context);
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key("k");
    stream->Write(request);
    etcdserverpb::WatchResponse response;
    if (!stream->Read(&response)) return stream->Finish().error_message();
    context.TryCancel();
    stream->Finish();
    return "";
  }
  std::string MemberListError() {
    grpc::ClientContext context;
    SetDeadline(context);
    etcdserverpb::MemberListResponse response;
    return cluster_->MemberList(&context, {}, &response).error_message();
  }

  std::atomic<bool> is_current_{false};
};

TEST_F(LeaderRules, NewCallsOutlastAnElection) {
  options_.election_timeout = std::chrono::minutes(1);
  Start();
  group_.SetLeader(std::nullopt);
  hub_.AwaitTicks(3);
  EXPECT_EQ(WatchError(HasLeader()), "");
  EXPECT_EQ(PutError(HasLeader()), "");
}

TEST_F(LeaderRules, RequestsAreSentAwayBeforeWatches) {
  options_.min_stream_grace = std::chrono::minutes(1);
  group_.SetLeader(std::nullopt);
  Start();
  hub_.AwaitTicks(6);
  EXPECT_EQ(PutError(HasLeader()), "etcdserver: no leader");
  EXPECT_EQ(group_.proposals(), 0U);
  EXPECT_EQ(PutError({}), "");
  EXPECT_EQ(WatchError(HasLeader()), "");
  group_.SetLeader(raft::NodeId{kMemberId});
  EXPECT_EQ(PutError(HasLeader()), "");
}

// A client repeats a put elsewhere, but gives up its place in a queue.
TEST_F(LeaderRules, ANewLockGetsThreeSecondsOfGrace) {
  options_.min_stream_grace = ApiOptions().min_stream_grace;
  group_.SetLeader(std::nullopt);
  const auto backend = CoreBackend(options_, Dependencies());
  const auto is_sent_away = [&backend](std::string_view path) {
    CallContext call;
    call.method = backend->methods.Find(path);
    call.metadata.require_leader = true;
    return LacksRequiredLeader(*backend, call);
  };
  backend->leader_wait.Tick(backend->started);
  backend->leader_wait.Tick(backend->started + std::chrono::milliseconds(2999));
  EXPECT_TRUE(is_sent_away("/etcdserverpb.KV/Put"));
  EXPECT_FALSE(is_sent_away("/v3lockpb.Lock/Lock"));
  backend->leader_wait.Tick(backend->started + std::chrono::seconds(3));
  EXPECT_TRUE(is_sent_away("/v3lockpb.Lock/Lock"));
}

TEST_F(LeaderRules, AStartingMemberHoldsCallsButReportsItsStatus) {
  options_.leader_timeout = std::chrono::minutes(1);
  StartUnconfirmed();
  std::vector<std::future<std::string>> calls;
  calls.push_back(std::async(std::launch::async, [this] { return Get("k", nullptr, true).error_message(); }));
  calls.push_back(std::async(std::launch::async, [this] { return WatchError({}); }));
  calls.push_back(std::async(std::launch::async, [this] { return MemberListError(); }));
  grpc::ClientContext context;
  SetDeadline(context);
  etcdserverpb::StatusResponse status;
  EXPECT_TRUE(maintenance_->Status(&context, {}, &status).ok());
  hub_.AwaitTicks(6);
  for (auto& call : calls) EXPECT_EQ(call.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  is_current_ = true;
  for (auto& call : calls) EXPECT_EQ(call.get(), "");
}

TEST_F(LeaderRules, AMemberThatStartsWithoutAQuorumServesLocalReadsAndEndsNoWatchForGood) {
  options_.leader_timeout = std::chrono::milliseconds(100);
  group_.SetLeader(std::nullopt);
  StartUnconfirmed();
  hub_.AwaitTicks(6);
  EXPECT_TRUE(Get("k", nullptr, true).ok());
  EXPECT_EQ(WatchError({}), "");
  EXPECT_EQ(MemberListError(), "");
  EXPECT_EQ(WatchError(HasLeader()), "etcdserver: request timed out");
  EXPECT_EQ(PutError(HasLeader()), "etcdserver: no leader");
  EXPECT_EQ(PutError({{"client-api-version", "3.5"}}), "there is no connection available");
  EXPECT_EQ(group_.proposals(), 0U);
}

// etcd's Go client has 100 attempts for a call, which should last until its deadline.
TEST_F(LeaderRules, AGoClientsHoldGrowsWithTheStartAndWithItsDeadline) {
  using std::chrono::milliseconds;
  using std::chrono::steady_clock;
  confirm_start_ = [](raft::ReadDone done) { done(absl::UnavailableError("not yet")); };
  const std::atomic<bool> cancelled{false};
  bool is_held = false;
  const auto backend = CoreBackend(options_, Dependencies());
  const auto hold = [&](steady_clock::duration timeout) {
    CallContext call;
    call.method = backend->methods.Find("/etcdserverpb.KV/Put");
    call.metadata.api_version = "3.5";
    call.deadline = steady_clock::now() + timeout;
    is_held = true;
    HoldUntilStarted(*backend, call, "", cancelled, [&is_held](const absl::Status&) { is_held = false; });
  };
  const auto is_held_at = [&](steady_clock::time_point time) {
    backend->start_gate->Tick(time, steady_clock::duration::zero());
    return is_held;
  };
  // The hold is a tenth of the start so far, but at least 300 ms.
  std::this_thread::sleep_until(backend->started + milliseconds(3500));

  hold(std::chrono::seconds(2));
  EXPECT_FALSE(is_held_at(steady_clock::now() + milliseconds(300)));

  const steady_clock::time_point before = steady_clock::now();
  hold(std::chrono::hours(1));
  const steady_clock::time_point after = steady_clock::now();
  EXPECT_TRUE(is_held_at(before + milliseconds(349)));
  EXPECT_FALSE(is_held_at(after + (after - backend->started) / 10));
}

TEST_F(LeaderRules, AMemberListWithoutClientUrlsIsNotServed) {
  options_.leader_timeout = std::chrono::milliseconds(200);
  Members members = *members_;
  members.members[0].client_urls.clear();
  members_ = std::make_shared<const Members>(members);
  group_.SetLeader(std::nullopt);
  StartUnconfirmed();
  EXPECT_EQ(MemberListError(), "etcdserver: request timed out");
}

TEST_F(LeaderRules, AMemberThatCatchesUpForwardsRenewals) {
  options_.leader_timeout = std::chrono::minutes(1);
  StartUnconfirmed();
  group_.FailWith(absl::UnavailableError("it has reached the group"));
  grpc::ClientContext context;
  SetDeadline(context);
  const auto stream = etcdserverpb::Lease::NewStub(channel_)->LeaseKeepAlive(&context);
  stream->Write({});
  stream->Finish();
  EXPECT_EQ(group_.proposals(), 1U);
}

// The fixture's member follows a leader and does not serve yet.
class CatchingUp : public LeaderRules {
 protected:
  static constexpr std::string_view kRejection = "etcdserver: this member is catching up, ask another one";

  void StartFollowing() {
    options_.leader_timeout = std::chrono::minutes(1);
    group_.SetLeader(raft::NodeId{0xb2});
    StartUnconfirmed();
    UseChannel(OwnChannel());
    // Only a member that catches up responds, so every other attempt times out.
    ASSERT_TRUE(Eventually([this] {
      grpc::ClientContext context;
      SetDeadline(context, std::chrono::seconds(1));
      context.AddMetadata("hasleader", "true");
      etcdserverpb::PutResponse response;
      return kv_->Put(&context, {}, &response).error_message() == kRejection;
    }));
  }

  static std::string Address(std::uint16_t port) { return "127.0.0.1:" + std::to_string(port); }
  [[nodiscard]] std::shared_ptr<grpc::Channel> OwnChannel() const {
    return client::MakeChannel({.name = "", .target = Address(port_), .tls = nullptr}, {});
  }
  void UseChannel(const std::shared_ptr<grpc::Channel>& channel) { kv_ = etcdserverpb::KV::NewStub(channel); }
};

TEST_F(CatchingUp, ABalancedClientIsServedByTheOtherMember) {
  ASSERT_NO_FATAL_FAILURE(StartFollowing());
  ApiDependencies serving = Dependencies();
  serving.cluster.confirm_start = nullptr;
  const std::unique_ptr<CoreServer> other = CoreServer::Start(options_, std::move(serving)).value();
  grpc::ChannelArguments arguments;
  arguments.SetLoadBalancingPolicyName("round_robin");
  UseChannel(grpc::CreateCustomChannel("ipv4:" + Address(port_) + "," + Address(other->ports().at(0)),
                                       grpc::InsecureChannelCredentials(), arguments));
  for (int i = 0; i < 100; ++i) ASSERT_EQ(PutError({}), "") << "put " << i;
  EXPECT_EQ(group_.proposals(), 100U);
  kv_.reset();
}

TEST_F(CatchingUp, TheOwnClientFailsOverAndStillGetsTheStatus) {
  ASSERT_NO_FATAL_FAILURE(StartFollowing());
  const client::Attempt attempt{.status = {grpc::StatusCode::UNAVAILABLE, PutError(HasLeader())}};
  EXPECT_EQ(client::Judge(client::CallKind::kWrite, attempt), client::Verdict::kTryElsewhere);
  grpc::ClientContext context;
  SetDeadline(context);
  etcdserverpb::StatusResponse status;
  EXPECT_TRUE(etcdserverpb::Maintenance::NewStub(OwnChannel())->Status(&context, {}, &status).ok());
}

// Behind a TCP balancer, only a new connection reaches another member.
TEST_F(CatchingUp, TheOwnClientIsToldToReconnect) {
  ASSERT_NO_FATAL_FAILURE(StartFollowing());
  const std::shared_ptr<grpc::Channel> channel = OwnChannel();
  UseChannel(channel);
  ASSERT_EQ(PutError(HasLeader()), kRejection);
  EXPECT_TRUE(Eventually([&] { return channel->GetState(false) == GRPC_CHANNEL_IDLE; }));
}

TEST_F(CatchingUp, AClientWithOneEndpointWaitsAndIsServedOnce) {
  ASSERT_NO_FATAL_FAILURE(StartFollowing());
  UseChannel(channel_);
  auto put = std::async(std::launch::async, [this] { return PutError({}); });
  EXPECT_TRUE(Eventually([this] { return channel_->GetState(false) == GRPC_CHANNEL_CONNECTING; }));
  EXPECT_EQ(put.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  is_current_ = true;
  EXPECT_EQ(put.get(), "");
  EXPECT_EQ(group_.proposals(), 1U);
}

TEST_F(CatchingUp, AMemberThatHasEnrolledItselfHoldsHandshakesUntilItIsPromoted) {
  Members members = *members_;
  members.members[0].learner = members.members[0].enrolled = true;
  members_ = std::make_shared<const Members>(members);
  is_learner_ = is_current_ = true;
  group_.SetLeader(raft::NodeId{0xb2});
  StartUnconfirmed();
  EXPECT_FALSE(channel_->WaitForConnected(std::chrono::system_clock::now() + std::chrono::seconds(2)));
  UseChannel(OwnChannel());
  EXPECT_EQ(PutError(HasLeader()), "etcdserver: rpc not supported for learner");
}

// The learner's error would end the watches of etcd's Go client.
TEST_F(LeaderRules, AVoterThatHasNotYetAppliedItsAdditionIsNoLearner) {
  Members members = *members_;
  members.members[0].id = raft::NodeId{0xdead};
  members_ = std::make_shared<const Members>(members);
  is_learner_ = true;
  StartUnconfirmed();
  EXPECT_EQ(WatchError({{"client-api-version", "3.5"}}), "there is no connection available");
  grpc::ClientContext context;
  SetDeadline(context, std::chrono::milliseconds(300));
  etcdserverpb::PutResponse response;
  EXPECT_THAT(kv_->Put(&context, {}, &response).error_message(),
              testing::AnyOf("Deadline Exceeded", "etcdserver: request timed out"));
}

TEST_F(LeaderRules, AStopEndsTheHeldCalls) {
  options_.leader_timeout = std::chrono::minutes(1);
  StartUnconfirmed();
  auto put = std::async(std::launch::async, [this] { return Put("k", "v").error_code(); });
  hub_.AwaitTicks(3);
  Stop(std::chrono::minutes(1));
  EXPECT_EQ(put.get(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(group_.proposals(), 0U);
}

}  // namespace
}  // namespace cairn::kv::api
