#include "kv/client/retry.h"

#include <gtest/gtest.h>

#include "kv/model/errors.h"

namespace cairn::kv::client {
namespace {

Attempt Reported(grpc::StatusCode code, const std::string& message) {
  return {.status = {code, message}, .sent = true};
}
const Attempt kNotSent{.status = {grpc::StatusCode::UNAVAILABLE, "cannot connect"}, .sent = false};

TEST(Judge, AReadFailsOverWhenUnavailableOrTimedOut) {
  EXPECT_EQ(Judge(CallKind::kRead, Reported(grpc::StatusCode::UNAVAILABLE, "Socket closed")),
            Verdict::kTryElsewhere);
  EXPECT_EQ(Judge(CallKind::kRead, Reported(grpc::StatusCode::DEADLINE_EXCEEDED, "Deadline Exceeded")),
            Verdict::kTryElsewhere);
  EXPECT_EQ(Judge(CallKind::kRead, kNotSent), Verdict::kTryElsewhere);
}

TEST(Judge, AWriteThatMayHaveBeenAppliedIsNeverSentAgain) {
  EXPECT_EQ(Judge(CallKind::kWrite, Reported(grpc::StatusCode::UNAVAILABLE, "Socket closed")),
            Verdict::kGiveUp);
  EXPECT_EQ(Judge(CallKind::kWrite, Reported(grpc::StatusCode::UNAVAILABLE, "etcdserver: request timed out")),
            Verdict::kGiveUp);
  EXPECT_EQ(Judge(CallKind::kWrite, Reported(grpc::StatusCode::UNAVAILABLE, "etcdserver: leader changed")),
            Verdict::kGiveUp);
  EXPECT_EQ(Judge(CallKind::kWrite, Reported(grpc::StatusCode::DEADLINE_EXCEEDED, "")), Verdict::kGiveUp);
}

TEST(Judge, AWriteThatCertainlyWasNotProposedIsTriedElsewhere) {
  EXPECT_EQ(Judge(CallKind::kWrite, kNotSent), Verdict::kTryElsewhere);
  EXPECT_EQ(Judge(CallKind::kWrite, Reported(grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader")),
            Verdict::kTryElsewhere);
  EXPECT_EQ(Judge(CallKind::kWrite, Reported(grpc::StatusCode::UNKNOWN, "etcdserver: too many requests")),
            Verdict::kTryElsewhere);
  EXPECT_EQ(Judge(CallKind::kWrite, Reported(grpc::StatusCode::UNAVAILABLE,
                                             "failed to connect to all addresses; last error: refused")),
            Verdict::kTryElsewhere);
}

TEST(Judge, ALearnerIsLeftForTheOthers) {
  const Attempt rejected =
      Reported(grpc::StatusCode::FAILED_PRECONDITION, "etcdserver: rpc not supported for learner");
  EXPECT_EQ(Judge(CallKind::kRead, rejected), Verdict::kTryOthers);
  EXPECT_EQ(Judge(CallKind::kWrite, rejected), Verdict::kTryOthers);
  EXPECT_EQ(OutcomeOf(rejected), Outcome::kNotApplied);
  EXPECT_TRUE(IsEndpointFailure(rejected));
}

TEST(Judge, AnIdempotentCallIsRetriedLikeARead) {
  for (const Attempt& attempt : {Reported(grpc::StatusCode::UNAVAILABLE, "Socket closed"),
                                 Reported(grpc::StatusCode::UNAVAILABLE, "etcdserver: request timed out"),
                                 Reported(grpc::StatusCode::DEADLINE_EXCEEDED, ""), kNotSent}) {
    EXPECT_EQ(Judge(CallKind::kRepeatable, attempt), Verdict::kTryElsewhere);
  }
  EXPECT_EQ(Judge(CallKind::kRepeatable, Reported(grpc::StatusCode::NOT_FOUND, "etcdserver: x")),
            Verdict::kGiveUp);
}

TEST(Judge, AWriteInASessionIsRetriedUntilItsOutcomeIsKnown) {
  for (const Attempt& attempt :
       {Reported(grpc::StatusCode::UNAVAILABLE, "Socket closed"),
        Reported(grpc::StatusCode::DEADLINE_EXCEEDED, ""),
        Reported(grpc::StatusCode::RESOURCE_EXHAUSTED, std::string(errors::SessionFull().message())),
        kNotSent}) {
    EXPECT_EQ(Judge(CallKind::kInSession, attempt), Verdict::kTryElsewhere);
  }
  const Attempt without_response = Reported(
      grpc::StatusCode::UNAVAILABLE, "etcdserver: the request took effect at revision 3, but its answer");
  EXPECT_EQ(Judge(CallKind::kInSession, without_response), Verdict::kGiveUp) << "there will never be one";
}

TEST(Judge, ASessionErrorDoesNotResolveEarlierAttempts) {
  EXPECT_TRUE(IsRefusedForGood(Reported(grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: key not found")));
  for (const Attempt& attempt :
       {Reported(grpc::StatusCode::NOT_FOUND, "cairn: there is no such session"),
        Reported(grpc::StatusCode::UNAVAILABLE, "Socket closed"),
        Reported(grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"), kNotSent}) {
    EXPECT_FALSE(IsRefusedForGood(attempt)) << attempt.status.error_message();
  }
}

TEST(Judge, RejectionsAreFinal) {
  for (const grpc::StatusCode code :
       {grpc::StatusCode::INVALID_ARGUMENT, grpc::StatusCode::OUT_OF_RANGE, grpc::StatusCode::NOT_FOUND,
        grpc::StatusCode::FAILED_PRECONDITION, grpc::StatusCode::RESOURCE_EXHAUSTED,
        grpc::StatusCode::UNIMPLEMENTED}) {
    EXPECT_EQ(Judge(CallKind::kRead, Reported(code, "etcdserver: x")), Verdict::kGiveUp) << code;
    EXPECT_EQ(Judge(CallKind::kWrite, Reported(code, "etcdserver: x")), Verdict::kGiveUp) << code;
    EXPECT_EQ(OutcomeOf(Reported(code, "etcdserver: x")), Outcome::kNotApplied) << code;
  }
}

TEST(Outcome, IsUnknownForWhateverMayStillHappen) {
  EXPECT_EQ(OutcomeOf(Reported(grpc::StatusCode::UNAVAILABLE, "Socket closed")), Outcome::kUnknown);
  EXPECT_EQ(OutcomeOf(Reported(grpc::StatusCode::DEADLINE_EXCEEDED, "")), Outcome::kUnknown);
  EXPECT_EQ(OutcomeOf(Reported(grpc::StatusCode::CANCELLED, "")), Outcome::kUnknown);
  EXPECT_EQ(OutcomeOf(Reported(grpc::StatusCode::UNKNOWN, "who knows")), Outcome::kUnknown);
  EXPECT_EQ(OutcomeOf(kNotSent), Outcome::kNotApplied);
  EXPECT_EQ(OutcomeOf(Reported(grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader")),
            Outcome::kNotApplied);
}

TEST(Judge, AFullTableOfSessionsIsNoFullSession) {
  const Attempt attempt =
      Reported(grpc::StatusCode::RESOURCE_EXHAUSTED, std::string(errors::TooManySessions().message()));
  EXPECT_EQ(Judge(CallKind::kInSession, attempt), Verdict::kGiveUp);
}

TEST(Outcome, ARefusedRemovalWasNotApplied) {
  for (const absl::Status& refusal : {errors::Unhealthy(), errors::NotEnoughStartedMembers()}) {
    EXPECT_EQ(
        OutcomeOf(Reported(static_cast<grpc::StatusCode>(refusal.code()), std::string(refusal.message()))),
        Outcome::kNotApplied);
  }
}

TEST(ServerErrors, AreThoseOfTheMember) {
  using enum ServerError;
  const std::vector<std::pair<absl::Status, ServerError>> named = {
      {errors::NoLeader(), kNoLeader},
      {errors::TooManyRequests(), kTooManyRequests},
      {errors::Quarantined(), kAskAnother},
      {errors::Stalled(), kAskAnother},
      {errors::CatchingUp(), kAskAnother},
      {errors::NotSupportedForLearner(), kLearner},
      {errors::LoadingFromEtcd(), kRefused},
      {errors::TimeoutLeaderFailure(), kTimedOut},
      {errors::SessionNotFound(), kSessionNotFound},
      {errors::SessionFull(), kSessionFull},
      {errors::SequenceOutOfOrder(), kSequenceOutOfOrder},
      {errors::SequenceAcknowledged(), kSequenceAcknowledged},
      {errors::TooManySessions(), kTooManySessions},
      {errors::Compacted(), kCompacted},
      {errors::NoSpace(), kNoSpace},
      {errors::Corrupt(), kCorrupt},
      {errors::LeaseExists(), kLeaseExists},
      {errors::LeaseNotFound(), kLeaseNotFound},
      {errors::TooManyOps(), kTooManyOperations},
      {errors::RequestTooLarge(), kTooLarge},
      {errors::LearnerNotReady(), kLearnerNotReady},
      {errors::PeerUrlExists(), kPeerUrlExists},
      {errors::EmptyKey(), kOther},
      {absl::UnavailableError("a proxy says: etcdserver: no leader"), kNone}};
  for (const auto& [status, error] : named) EXPECT_EQ(ErrorOf(status), error) << status;
}

TEST(Backoff, GrowsToItsLimitAndVariesByAQuarter) {
  Backoff backoff({.first = std::chrono::milliseconds(100), .last = std::chrono::milliseconds(300)}, 7);
  for (const int base : {100, 200, 300, 300}) {
    const auto pause = backoff.Next().count();
    EXPECT_GE(pause, base * 3 / 4);
    EXPECT_LE(pause, base * 5 / 4);
  }
  backoff.Reset();
  EXPECT_LE(backoff.Next().count(), 125);
}

}  // namespace
}  // namespace cairn::kv::client
