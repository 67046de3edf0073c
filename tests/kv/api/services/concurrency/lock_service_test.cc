#include <absl/functional/function_ref.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "etcd/v3lock.grpc.pb.h"
#include "kv/model/command.h"
#include "raft/replica/group.h"
#include "tests/eventually.h"
#include "tests/kv/api/api_on_database.h"
#include "tests/kv/api/pending_call.h"

namespace cairn::kv::api {
namespace {

using grpc::StatusCode;
using v3lockpb::LockRequest;
using v3lockpb::LockResponse;
using Keys = std::vector<std::string>;

class LockService : public ApiOnDatabase {
 protected:
  using Pending = PendingCall<LockResponse>;

  LockService() : ApiOnDatabase(WaitingLongForALeader()) {
    for (const std::int64_t id : {0xa, 0xb, 0xc}) GrantLease(id);
  }

  static ApiOptions WaitingLongForALeader() {
    ApiOptions options;
    options.leader_timeout = std::chrono::minutes(10);
    options.transfer_timeout =
        std::chrono::minutes(10);  // A drain that is held up then reaches its deadline.
    return options;
  }

  // The cleanup waits for ResumeCleanup(), while later calls are served as if by another member.
  void CancelAndDelayCleanup(Pending& call) {
    group_->SetLeader(std::nullopt);
    group_->FailWith(raft::MakeRaftError(raft::RaftError::kNoLeader, "cut off"));
    AwaitProposalOf([&] { call.Cancel(); });
    group_->FailWith(absl::OkStatus());
  }

  void ResumeCleanup() {
    AwaitProposalOf([&] { group_->SetLeader(raft::NodeId{1}); });
  }

  // Returns once the proposal that `cause` leads to has its result.
  void AwaitProposalOf(absl::FunctionRef<void()> cause) {
    group_->Hold();
    cause();
    group_->AwaitHeld(1);
    CompleteHeldRequests();
    group_->Release();
  }

  // Later requests are held again.
  void CompleteHeldRequests() {
    const raft::AwaitedStatus completed;
    group_->ReadBarrier([this, set = completed.Setter()](const absl::Status& status) {
      group_->Hold();
      set(status);
    });
    group_->Release();
    completed.Wait().IgnoreError();
  }

  // Completes the next request as a lagging member does: later than an election timeout.
  void CompleteNextRequestLate() {
    group_->AwaitHeld(1);
    const auto late = std::chrono::steady_clock::now() + std::chrono::milliseconds(100);
    ASSERT_TRUE(Eventually([&] { return std::chrono::steady_clock::now() > late; }));
    CompleteHeldRequests();
  }

  // Advances the cluster time to the end of the first leases, and replaces the lease 0xa with a new one.
  void LetLeasesRunOut() {
    time_ms_ = 599'900;
    RevokeLease(0xa);
    GrantLease(0xa);
  }

  // `call` is about to get the lock from a late response, and its lease 0xb has ended meanwhile.
  void ExpectFailureAfterLateResponse(Pending& call) {
    group_->AwaitHeld(1);
    const std::size_t barriers = group_->barriers() + 1;  // CompleteHeldRequests() adds one.
    CompleteNextRequestLate();
    etcdserverpb::LeaseRevokeRequest revoke;
    revoke.set_id(0xb);
    ASSERT_TRUE(Eventually([&] { return call.done() || group_->barriers() > barriers; }));
    ASSERT_TRUE(Apply(EncodeCommand(CommandKind::kLeaseRevoke, revoke.SerializeAsString())).ok());
    group_->Release();
    ExpectStatus(call.Await(), StatusCode::UNKNOWN, "mutex: session is expired");
  }

  std::unique_ptr<Pending> Lock(const std::string& name, std::int64_t lease,
                                const Pending::Prepare& prepare = {}) {
    LockRequest request;
    request.set_name(name);
    request.set_lease(lease);
    return std::make_unique<Pending>(
        [this, request](grpc::ClientContext* context, LockResponse* response) {
          return lock_->Lock(context, request, response);
        },
        prepare);
  }

  // A lock that is not held.
  LockResponse LockFree(const std::string& name, std::int64_t lease) {
    const auto call = Lock(name, lease);
    EXPECT_TRUE(call->Await().ok()) << call->Await().error_message();
    return call->response();
  }

  grpc::Status Unlock(const std::string& key, v3lockpb::UnlockResponse* response = nullptr) {
    v3lockpb::UnlockRequest request;
    request.set_key(key);
    v3lockpb::UnlockResponse ignored;
    grpc::ClientContext context;
    return lock_->Unlock(&context, request, response != nullptr ? response : &ignored);
  }

  std::unique_ptr<v3lockpb::Lock::Stub> lock_ = v3lockpb::Lock::NewStub(channel_);
};

TEST_F(LockService, TheKeyIsTheNameAndTheLeaseInHex) {
  GrantLease(0x1abc);
  GrantLease(-31);
  const LockResponse response = LockFree("foo", 0x1abc);
  EXPECT_EQ(response.key(), "foo/1abc");
  EXPECT_EQ(response.header().cluster_id(), 9U);
  EXPECT_EQ(response.header().member_id(), 1U);
  EXPECT_EQ(response.header().revision(), 2);
  const etcdserverpb::RangeResponse stored = Range("foo/1abc", "");
  ASSERT_EQ(stored.kvs_size(), 1);
  EXPECT_EQ(stored.kvs(0).value(), "");
  EXPECT_EQ(stored.kvs(0).lease(), 0x1abc);
  EXPECT_EQ(LockFree("foo", 0x1abc).key(), "foo/1abc");
  EXPECT_EQ(LockFree("negative", -31).key(), "negative/-1f");
  EXPECT_EQ(LockFree("", 0xa).key(), "/a");
}

// Raft gives up sooner than the call's grace ends. The member keeps its leader here, so the grace never does.
TEST_F(LockService, RequireLeaderOutlastsRaftsOwnWaitForALeader) {
  const std::size_t proposals = group_->proposals();
  group_->FailWith(raft::MakeRaftError(raft::RaftError::kNoLeader, "an election is in progress"));
  const auto call =
      Lock("foo", 0xa, [](grpc::ClientContext& context) { context.AddMetadata("hasleader", "true"); });
  EXPECT_TRUE(Eventually([&] { return call->done() || group_->proposals() > proposals + 1; }));
  group_->FailWith(absl::OkStatus());
  EXPECT_TRUE(call->Await().ok()) << call->Await().error_message();
}

TEST_F(LockService, AgainWithTheSameLeaseIsTheSameKeyAtOnce) {
  LockFree("foo", 0xa);
  ASSERT_TRUE(Put("other", "x").ok());
  const LockResponse again = LockFree("foo", 0xa);
  EXPECT_EQ(again.key(), "foo/a");
  EXPECT_EQ(again.header().revision(), 4);
  LockFree("foo", 0xa);
  const mvccpb::KeyValue stored = Range("foo/a", "").kvs(0);
  EXPECT_EQ(stored.create_revision(), 2);
  EXPECT_EQ(stored.version(), 2);  // Only the first call that finds the key writes it.
  EXPECT_EQ(stored.lease(), 0xa);
}

TEST_F(LockService, WithoutALeaseOneIsGrantedForAMinute) {
  const LockResponse response = LockFree("foo", 0);
  const etcdserverpb::RangeResponse stored = Range(response.key(), "");
  ASSERT_EQ(stored.kvs_size(), 1);
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(stored.kvs(0).lease());
  etcdserverpb::LeaseTimeToLiveResponse lease;
  grpc::ClientContext context;
  ASSERT_TRUE(lease_->LeaseTimeToLive(&context, request, &lease).ok());
  EXPECT_GT(lease.id(), 0);
  EXPECT_EQ(lease.grantedttl(), 60);
}

TEST_F(LockService, NeighboursAndLaterKeysDoNotMatter) {
  for (const std::string key : {"foo", "foo.a", "foo0", "fo/a", "foobar/a"}) ASSERT_TRUE(Put(key, "x").ok());
  LockFree("foo", 0xa);
  ASSERT_TRUE(Put("foo/0", "later, and before it in order").ok());
  EXPECT_EQ(LockFree("foo", 0xa).key(), "foo/a");
}

TEST_F(LockService, WaitersFollowInTheirOrder) {
  LockFree("foo", 0xc);
  const auto second = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  const auto third = Lock("foo", 0xa);
  ASSERT_TRUE(AwaitWaiters(2));
  EXPECT_EQ(KeysBelow("foo"), (Keys{"foo/a", "foo/b", "foo/c"}));
  ASSERT_TRUE(Put("foo/c", "as long as it is there").ok());
  EXPECT_FALSE(second->done());

  ASSERT_TRUE(Unlock("foo/c").ok());
  ASSERT_TRUE(second->Await().ok()) << second->Await().error_message();
  EXPECT_EQ(second->response().key(), "foo/b");
  EXPECT_EQ(second->response().header().revision(), 6);  // At which it was the front.
  ASSERT_TRUE(AwaitWaiters(1));
  EXPECT_FALSE(third->done());

  ASSERT_TRUE(Unlock("foo/b").ok());
  ASSERT_TRUE(third->Await().ok()) << third->Await().error_message();
  EXPECT_EQ(third->response().key(), "foo/a");
  EXPECT_EQ(KeysBelow("foo"), Keys{"foo/a"});
}

TEST_F(LockService, ACancelledWaiterLeavesNoKey) {
  LockFree("foo", 0xa);
  const auto waiter = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  waiter->Cancel();
  EXPECT_EQ(waiter->Await().error_code(), StatusCode::CANCELLED);
  EXPECT_TRUE(Eventually([&] { return KeysBelow("foo") == Keys{"foo/a"}; }));
  EXPECT_TRUE(AwaitWaiters(0));
}

TEST_F(LockService, CancellationDuringThePutLeavesNoKey) {
  LockFree("foo", 0xa);
  group_->Hold();
  const auto waiter = Lock("foo", 0xb);
  group_->AwaitHeld(1);
  waiter->Cancel();
  EXPECT_EQ(waiter->Await().error_code(), StatusCode::CANCELLED);
  group_->Release();
  EXPECT_TRUE(Eventually([&] { return CurrentRevision() == 4; }));  // Put and deleted.
  EXPECT_EQ(KeysBelow("foo"), Keys{"foo/a"});
}

TEST_F(LockService, AWaiterWhoseDeadlinePassesLeavesNoKey) {
  LockFree("foo", 0xa);
  // A call whose deadline passes before the server reads it puts no key, and is repeated.
  std::int64_t lease = 0x100;
  const auto has_put_key = [&] {
    GrantLease(++lease);
    const auto waiter = Lock("foo", lease, [](grpc::ClientContext& context) {
      context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(1));
    });
    EXPECT_EQ(waiter->Await().error_code(), StatusCode::DEADLINE_EXCEEDED);
    return CurrentRevision() > 2;
  };
  ASSERT_TRUE(Eventually(has_put_key));
  EXPECT_TRUE(Eventually([&] { return KeysBelow("foo") == Keys{"foo/a"}; }));
}

TEST_F(LockService, TheLeaseThatWasGrantedForAWaiterEndsWithIt) {
  LockFree("foo", 0xa);
  const auto waiter = Lock("foo", 0);
  ASSERT_TRUE(AwaitWaiters(1));
  EXPECT_EQ(database_->reader().Leases().size(), 4U);
  waiter->Cancel();
  EXPECT_TRUE(Eventually([&] { return database_->reader().Leases().size() == 3U; }));
  EXPECT_TRUE(
      Eventually([&] { return KeysBelow("foo") == Keys{"foo/a"}; }));  // With the batch, a moment later.
}

TEST_F(LockService, TheSuccessorOfACancelledWaiterKeepsWaiting) {
  LockFree("foo", 0xa);
  const auto second = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  const auto third = Lock("foo", 0xc);
  ASSERT_TRUE(AwaitWaiters(2));
  second->Cancel();
  ASSERT_TRUE(Eventually([&] { return KeysBelow("foo") == Keys({"foo/a", "foo/c"}); }));
  ASSERT_TRUE(AwaitWaiters(1));
  EXPECT_FALSE(third->done());
  ASSERT_TRUE(Unlock("foo/a").ok());
  EXPECT_TRUE(third->Await().ok()) << third->Await().error_message();
}

// Of two calls for one lease, the one that came second does not own the key.
TEST_F(LockService, ACallThatFoundItsKeyLeavesItThere) {
  LockFree("foo", 0xa);
  const auto first = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  const auto second = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(2));
  second->Cancel();
  ASSERT_TRUE(AwaitWaiters(1));
  ASSERT_TRUE(Unlock("foo/a").ok());
  EXPECT_TRUE(first->Await().ok()) << first->Await().error_message();
  EXPECT_EQ(KeysBelow("foo"), Keys{"foo/b"});
}

TEST_F(LockService, AFailedWaiterLeavesOnceItsMemberHasALeaderAgain) {
  LockFree("foo", 0xa);
  const auto waiter =
      Lock("foo", 0xb, [](grpc::ClientContext& context) { context.AddMetadata("hasleader", "true"); });
  ASSERT_TRUE(AwaitWaiters(1));
  const std::size_t proposals = group_->proposals();
  group_->FailWith(raft::MakeRaftError(raft::RaftError::kTimeout, "cut off"));
  group_->SetLeader(std::nullopt);
  ExpectStatus(waiter->Await(), StatusCode::UNAVAILABLE, "etcdserver: no leader");
  ASSERT_TRUE(Eventually([&] { return group_->proposals() > proposals + 1; }));
  group_->FailWith(absl::OkStatus());
  group_->SetLeader(raft::NodeId{1});
  EXPECT_TRUE(Eventually([&] { return KeysBelow("foo") == Keys{"foo/a"}; }));
}

TEST_F(LockService, ALateCleanupSparesTheKeyOfARetryThatHasTheLock) {
  LockFree("foo", 0xa);
  const auto first = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  CancelAndDelayCleanup(*first);
  ASSERT_TRUE(Unlock("foo/a").ok());
  LockFree("foo", 0xb);
  ResumeCleanup();
  EXPECT_EQ(Range("foo/b", "").kvs_size(), 1);
}

TEST_F(LockService, ARetryThatLosesItsKeyToALateCleanupJoinsAgain) {
  LockFree("foo", 0xa);
  const auto first = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  CancelAndDelayCleanup(*first);
  const auto retry = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  ResumeCleanup();
  ASSERT_TRUE(Eventually([&] { return CurrentRevision() == 5; }));  // Deleted and put again.
  ASSERT_TRUE(AwaitWaiters(1));
  EXPECT_FALSE(retry->done());
  retry->Cancel();
  EXPECT_TRUE(Eventually([&] { return KeysBelow("foo") == Keys{"foo/a"}; }));
}

TEST_F(LockService, ACallThatFoundItsKeyFailsWhenItsLeaseExpires) {
  LockFree("foo", 0xa);
  ASSERT_TRUE(Put("foo/b", "", nullptr, 0xb).ok());
  const auto waiter = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  RevokeLease(0xb);
  ExpectStatus(waiter->Await(), StatusCode::UNKNOWN, "mutex: session is expired");
}

TEST_F(LockService, AJoinWithAnUnknownOutcomeIsRepeated) {
  responses_to_lose_ = 1;
  EXPECT_EQ(LockFree("foo", 0xa).key(), "foo/a");
  EXPECT_EQ(KeysBelow("foo"), Keys{"foo/a"});
}

TEST_F(LockService, AWaiterWhoseJoinsStayInDoubtLeavesNoKey) {
  LockFree("foo", 0xa);
  responses_to_lose_ = 3;  // Both joins, and the first attempt of the cleanup.
  EXPECT_EQ(Lock("foo", 0xb)->Await().error_code(), StatusCode::UNKNOWN);
  EXPECT_TRUE(Eventually([&] { return KeysBelow("foo") == Keys{"foo/a"}; }));
}

TEST_F(LockService, AJoinInDoubtDoesNotReleaseTheLockOfAnEarlierCall) {
  LockFree("foo", 0xa);
  responses_to_lose_ = 2;
  EXPECT_EQ(Lock("foo", 0xa)->Await().error_code(), StatusCode::UNKNOWN);
  EXPECT_EQ(KeysBelow("foo"), Keys{"foo/a"});
}

TEST_F(LockService, ALateJoinGrantsNoLockOnALeaseThatMayHaveEnded) {
  LetLeasesRunOut();
  group_->Hold();
  ExpectFailureAfterLateResponse(*Lock("foo", 0xb));
}

TEST_F(LockService, ALateReadBarrierGrantsNoLockOnALeaseThatMayHaveEnded) {
  LetLeasesRunOut();
  LockFree("foo", 0xa);
  const auto waiter = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  group_->Hold();
  std::thread unlocking([this] { EXPECT_TRUE(Unlock("foo/a").ok()); });
  group_->AwaitHeld(1);
  CompleteHeldRequests();
  unlocking.join();
  ExpectFailureAfterLateResponse(*waiter);
}

TEST_F(LockService, ALateJoinIsEnoughIfTheLeaseHasTimeLeft) {
  group_->Hold();
  const auto call = Lock("foo", 0xa);
  CompleteNextRequestLate();
  EXPECT_TRUE(call->Await().ok()) << call->Await().error_message();
}

TEST_F(LockService, AWaiterFailsWhenItsLeaseExpires) {
  LockFree("foo", 0xa);
  const auto waiter = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  RevokeLease(0xb);
  ExpectStatus(waiter->Await(), StatusCode::UNKNOWN, "mutex: session is expired");
  EXPECT_EQ(KeysBelow("foo"), Keys{"foo/a"});
}

// A new key of the same name has its place at the end of the queue: the call that waits does not own it.
TEST_F(LockService, ARecreatedKeyDoesNotBelongToTheWaiter) {
  LockFree("foo", 0xa);
  const auto waiter = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  group_->Hold();  // So that the waiter sees all of it at once.
  std::thread deleting([this] { Delete("foo/a", "foo/c"); });
  group_->AwaitHeld(1);
  std::thread putting([this] { EXPECT_TRUE(Put("foo/b", "somebody else's").ok()); });
  group_->AwaitHeld(2);
  group_->Release();
  deleting.join();
  putting.join();
  ExpectStatus(waiter->Await(), StatusCode::UNKNOWN, "mutex: session is expired");
  EXPECT_EQ(KeysBelow("foo"), Keys{"foo/b"});
}

TEST_F(LockService, InnerErrorsKeepTheirTextAndTravelAsUnknown) {
  ExpectStatus(Lock("foo", 0x999)->Await(), StatusCode::UNKNOWN, "etcdserver: requested lease not found");
  ExpectStatus(Unlock(""), StatusCode::UNKNOWN, "etcdserver: key is not provided");
  ExpectStatus(Lock(std::string(1536 << 10, 'n'), 0xa)->Await(), StatusCode::UNKNOWN,
               "etcdserver: request is too large");
  group_->FailWith(raft::MakeRaftError(raft::RaftError::kTimeout, "no quorum"));
  for (const std::int64_t lease : {0x0, 0xa}) {
    ExpectStatus(Lock("foo", lease)->Await(), StatusCode::UNKNOWN, "etcdserver: request timed out");
  }
  ExpectStatus(Unlock("foo/a"), StatusCode::UNKNOWN, "etcdserver: request timed out");
  group_->FailWith(absl::OkStatus());
  EXPECT_EQ(KeysBelow("foo"), Keys{});
}

TEST_F(LockService, UnlockOfAMissingKeyIsFine) {
  ASSERT_TRUE(Put("k", "v").ok());
  v3lockpb::UnlockResponse response;
  ASSERT_TRUE(Unlock("foo/a", &response).ok());
  EXPECT_EQ(response.header().revision(), 2);
  EXPECT_EQ(response.header().member_id(), 1U);
  LockFree("foo", 0xa);
  ASSERT_TRUE(Unlock("foo/a", &response).ok());
  EXPECT_EQ(response.header().revision(), 4);
  EXPECT_EQ(KeysBelow("foo"), Keys{});
}

TEST_F(LockService, WaitersSurviveCompaction) {
  LockFree("foo", 0xa);
  const auto waiter = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(Put("k", "v").ok());
  Compact(CurrentRevision());
  ASSERT_TRUE(Unlock("foo/a").ok());
  EXPECT_TRUE(waiter->Await().ok()) << waiter->Await().error_message();
}

// More than a poller looks through.
TEST_F(LockService, ALongQueueIsFollowedToItsEnd) {
  constexpr int kTxns = 20;
  constexpr int kPuts = 128;
  for (int i = 0; i < kTxns; ++i) {
    etcdserverpb::TxnRequest txn;
    for (int n = 0; n < kPuts; ++n) {
      txn.add_success()->mutable_request_put()->set_key("foo/x" + std::to_string(i * kPuts + n));
    }
    etcdserverpb::TxnResponse response;
    grpc::ClientContext context;
    ASSERT_TRUE(kv_->Txn(&context, txn, &response).ok());
  }
  const auto waiter = Lock("foo", 0xa);
  ASSERT_TRUE(AwaitWaiters(1));
  Delete("foo/x1", "foo/x3");  // The newest one among them.
  ASSERT_TRUE(AwaitWaiters(1));
  EXPECT_FALSE(waiter->done());
  Delete("foo/x", "foo/y");
  EXPECT_TRUE(waiter->Await().ok()) << waiter->Await().error_message();
}

TEST_F(LockService, ADrainEndsTheWaitingAndIsNotHeldUpByIt) {
  LockFree("foo", 0xa);
  const auto waiter = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  server_->Drain(deadline);
  EXPECT_LT(std::chrono::steady_clock::now(), deadline);
  ExpectStatus(waiter->Await(), StatusCode::UNAVAILABLE, "etcdserver: server stopped");
  EXPECT_EQ(KeysBelow("foo"), Keys{"foo/a"});
  server_->Shutdown();
}

// Raft responds only when the node stops it, after the drain.
TEST_F(LockService, ADrainIsNotHeldUpByAKeyThatCannotBeTakenBack) {
  LockFree("foo", 0xa);
  const auto waiter = Lock("foo", 0xb);
  ASSERT_TRUE(AwaitWaiters(1));
  group_->Hold();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  server_->Drain(deadline);
  EXPECT_LT(std::chrono::steady_clock::now(), deadline);
  group_->AwaitHeld(1);
  group_->FailWith(raft::MakeRaftError(raft::RaftError::kStopped, "the replica stops"));
  group_->Release();
  ExpectStatus(waiter->Await(), StatusCode::UNAVAILABLE, "etcdserver: server stopped");
  server_->Shutdown();
}

TEST_F(LockService, RequireLeaderFailsWithoutALeader) {
  LockFree("foo", 0xa);
  const auto ask = [](grpc::ClientContext& context) { context.AddMetadata("hasleader", "true"); };
  const auto waiter = Lock("foo", 0xb, ask);
  const auto not_asking = Lock("foo", 0xc);
  ASSERT_TRUE(AwaitWaiters(2));
  group_->SetLeader(std::nullopt);
  ExpectStatus(waiter->Await(), StatusCode::UNAVAILABLE, "etcdserver: no leader");
  ExpectStatus(Lock("bar", 0xa, ask)->Await(), StatusCode::UNAVAILABLE, "etcdserver: no leader");
  EXPECT_TRUE(AwaitWaiters(1));
  EXPECT_FALSE(not_asking->done());
}

// Cancelled, unlocked, woken and completed in every order, for the sanitizers.
TEST_F(LockService, CallsThatEndWhileTheyAreWokenHarmNothing) {
  for (int round = 0; round < 30; ++round) {
    const std::string name = "foo" + std::to_string(round);  // A call that completes late keeps its key.
    LockFree(name, 0xa);
    std::vector<std::unique_ptr<Pending>> waiters;
    for (const std::int64_t lease : {0xb, 0xc, 0x0, 0x0}) waiters.push_back(Lock(name, lease));
    if (round % 2 == 0) {
      ASSERT_TRUE(AwaitWaiters(4));
    }
    std::thread unlocking([&] { EXPECT_TRUE(Unlock(name + "/a").ok()); });
    for (const auto& waiter : waiters) waiter->Cancel();
    unlocking.join();
    waiters.clear();
    ASSERT_TRUE(AwaitWaiters(0));
  }
}

}  // namespace
}  // namespace cairn::kv::api
