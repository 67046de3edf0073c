#include "kv/lease/promises.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <utility>

#include "cairn/command.pb.h"
#include "tests/kv/scripted_group.h"

namespace cairn::kv::test {
namespace {

using std::chrono::milliseconds;

class CallingGroup final : public ScriptedGroup {
 public:
  void CallLeader(std::string /*request*/, raft::CallDone done) override { calls.push_back(std::move(done)); }
  std::deque<raft::CallDone> calls;
};

class Promises : public testing::Test {
 protected:
  // Sets `told_` to the TTL that a client would get, or to the error.
  LeasePromises::Done Tell() {
    told_ = "nothing";
    return [this](const absl::StatusOr<LeasePromise>& promise) {
      told_ =
          promise.ok() ? std::to_string(promise->SecondsAt(now_)) : std::string(promise.status().message());
    };
  }
  void Renew() { promises_.Renew(LeaseId{1}, Tell()); }
  void Complete(absl::StatusOr<std::string> result) {
    ASSERT_EQ(group_.calls.size(), 1U);
    raft::CallDone done = std::move(group_.calls.front());
    group_.calls.pop_front();
    done(std::move(result));
  }
  // The leader's response for a TTL of 10 s arrives after `delay_ms`.
  void Respond(int delay_ms, std::uint64_t certain_ms) {
    now_ += milliseconds(delay_ms);
    v1::LeaseCallResponse response;
    response.set_result(v1::LeaseCallResponse::EXISTS);
    response.set_ttl(10);
    response.set_certain_ms(certain_ms);
    Complete(response.SerializeAsString());
  }

  CallingGroup group_;
  LeasePromise::Time now_;
  absl::AnyInvocable<void(absl::StatusOr<AppliedRenewal>)> in_log_;
  LeasePromises promises_{group_, [this](LeaseId /*id*/, auto done) { in_log_ = std::move(done); },
                          [this] { return now_; }};
  std::string told_;
};

TEST_F(Promises, AResponseWithinTheGracePeriodHasTheWholeTtl) {
  Renew();
  Respond(700, 10'000);
  EXPECT_EQ(told_, "10");
  EXPECT_EQ(promises_.renewed_by_calls(), 1U);
}

TEST_F(Promises, ALateResponseHasOnlyWhatIsLeft) {
  Renew();
  Respond(4000, 10'000);
  EXPECT_EQ(told_, "6");
}

TEST_F(Promises, AShortPromiseIsPassedOnWithoutAnotherQuestion) {
  Renew();
  Respond(500, 7000);
  EXPECT_EQ(told_, "7");
}

TEST_F(Promises, LessThanASecondIsNeverReportedAsGone) {
  Renew();
  for (int i = 0; i < 19; ++i) Respond(500, 700);
  EXPECT_EQ(told_, "nothing");
  Respond(500, 700);
  EXPECT_EQ(told_, "no time could be promised");
}

TEST_F(Promises, AskANewLeaderAtOnce) {
  Renew();
  now_ += milliseconds(900);
  Complete(raft::MakeRaftError(raft::RaftError::kLost, "the leader changed"));
  Respond(1, 10'000);
  EXPECT_EQ(told_, "10");
}

TEST_F(Promises, ARenewalThroughTheLogAgesAlike) {
  Renew();
  Complete(absl::UnimplementedError("a corrupt table"));
  now_ += milliseconds(7000);
  in_log_(AppliedRenewal{.ttl_seconds = 10});
  EXPECT_EQ(told_, "3");
}

TEST_F(Promises, ARenewalAtEtcdAgesFromItsResponse) {
  Renew();
  Complete(absl::UnimplementedError("etcd keeps the leases"));
  now_ += milliseconds(7000);
  in_log_(AppliedRenewal{.ttl_seconds = 10, .age = milliseconds(2000)});
  EXPECT_EQ(told_, "8");
}

TEST_F(Promises, TheTimeLeftHasNoGracePeriod) {
  promises_.Inspect(LeaseId{1}, Tell());
  Respond(0, 10'000);
  EXPECT_EQ(told_, "9");
}

TEST_F(Promises, StopEndsTheRepetitions) {
  Renew();
  promises_.Stop();
  Complete(v1::LeaseCallResponse().SerializeAsString());
  EXPECT_EQ(told_, "this member is shutting down");
}

TEST(LeasePromise, HoldsTheLongestTtl) {
  const LeasePromise::Time now(std::chrono::hours(1'000'000));
  EXPECT_EQ(LeasePromise::From(now, 9'000'000'000).SecondsAt(now), 9'000'000'000);
}

}  // namespace
}  // namespace cairn::kv::test
