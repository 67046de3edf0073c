#include "kv/client/lock.h"

#include <gtest/gtest.h>

#include <thread>

#include "tests/eventually.h"
#include "tests/kv/client/queue_fixture.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Keys = std::vector<std::string>;

struct LockTest : testing::QueueFixture {
  // Acquires on a thread of its own.
  struct Waiter {
    Waiter(Lock& lock, const WaitOptions& options)
        : thread([this, &lock, options] { status = lock.Acquire(options); }) {}
    absl::Status Join() {
      thread.join();
      return status;
    }
    absl::Status status = absl::UnknownError("it did not end");
    std::thread thread;
  };
};

TEST_F(LockTest, IsAcquiredAtOnceWhenUncontended) {
  const auto session = Open();
  Lock lock(*session, "l");
  ASSERT_TRUE(lock.Acquire().ok());
  EXPECT_EQ(lock.key(), KeyOf("l", *session));
  EXPECT_EQ(lock.token(), cluster.revision());
  EXPECT_EQ(lock.acquired_at(), cluster.revision());
  EXPECT_TRUE(Holds(lock.StillHeld()));
  EXPECT_TRUE(cluster.watch_starts().empty());
  EXPECT_TRUE(lock.Release().ok());
  EXPECT_EQ(cluster.KeysFrom("l/"), Keys{});
}

TEST_F(LockTest, IsTheSameForTheSameSession) {
  const auto session = Open();
  Lock first(*session, "l");
  Lock second(*session, "l");
  ASSERT_TRUE(first.Acquire().ok());
  ASSERT_TRUE(second.Acquire().ok());
  EXPECT_EQ(first.token(), second.token());
}

TEST_F(LockTest, IsGrantedInRequestOrder) {
  // Given: two were there before, one of them with a key as etcdctl puts it.
  const auto ours = Open();
  const auto theirs = Open();
  Lock held(*theirs, "l");
  ASSERT_TRUE(held.Acquire().ok());
  cluster.Put("l/1abc", "");
  Lock lock(*ours, "l");
  Waiter waiter(lock, {});
  ASSERT_TRUE(cluster.WaitForWatches(1));

  // When they leave, the one in the middle first.
  cluster.Delete("l/1abc");
  ASSERT_TRUE(cluster.WaitForWatches(2));
  EXPECT_TRUE(Holds(held.StillHeld()));
  ASSERT_TRUE(held.Release().ok());

  // Then
  const absl::Status status = waiter.Join();
  ASSERT_TRUE(status.ok()) << MessageOf(status);
  EXPECT_TRUE(Holds(lock.StillHeld()));
  EXPECT_GT(lock.acquired_at(), lock.token());
  EXPECT_EQ(cluster.watch_starts().size(), 2U);
}

TEST_F(LockTest, FencingTokensIncrease) {
  const auto first_session = Open();
  const auto second_session = Open();
  Lock first(*first_session, "l");
  Lock second(*second_session, "l");
  ASSERT_TRUE(first.Acquire().ok());
  const std::int64_t token = first.token();
  const pb::Compare held_by_first = first.StillHeld();
  cluster.RemoveLease(first_session->lease());  // It does not know yet.
  ASSERT_TRUE(second.Acquire().ok());
  EXPECT_GT(second.token(), token);
  EXPECT_FALSE(Holds(held_by_first));
  EXPECT_TRUE(Holds(second.StillHeld()));
}

TEST_F(LockTest, LeavesTheQueueWhenAnotherThreadCancels) {
  const auto session = Open();
  cluster.Put("l/1", "");
  Lock lock(*session, "l");
  std::stop_source cancel;
  Waiter waiter(lock, {.cancel = cancel.get_token()});
  ASSERT_TRUE(cluster.WaitForWatches(1));
  cancel.request_stop();
  EXPECT_TRUE(absl::IsCancelled(waiter.Join()));
  EXPECT_EQ(cluster.KeysFrom("l/"), Keys{"l/1"});
}

TEST_F(LockTest, LeavesTheQueueWhenItsTimeIsOver) {
  const auto session = Open();
  cluster.Put("l/1", "");
  Lock lock(*session, "l");
  EXPECT_TRUE(absl::IsDeadlineExceeded(lock.Acquire({.timeout = milliseconds(500)})));
  EXPECT_TRUE(Eventually([&] { return cluster.KeysFrom("l/") == Keys{"l/1"}; }));
}

TEST_F(LockTest, LeavesTheQueueAfterAJoinWithAnUnknownOutcome) {
  const auto session = Open();
  Lock lock(*session, "l");
  FailWithLostResponses([&] { return lock.Acquire({.call = kShortCall}); });
  EXPECT_TRUE(Eventually([&] { return cluster.KeysFrom("l/").empty(); }));
  EXPECT_TRUE(lock.Acquire().ok());
}

TEST_F(LockTest, AJoinWithAnUnknownOutcomeDoesNotReleaseTheSessionsLock) {
  const auto session = Open();
  Lock held(*session, "l");
  ASSERT_TRUE(held.Acquire().ok());
  Lock again(*session, "l");
  cluster.LoseTransactionResponses(kAll);
  EXPECT_FALSE(again.Acquire({.call = kShortCall}).ok());
  cluster.LoseTransactionResponses(0);
  EXPECT_TRUE(again.Release().ok());  // Completes the cleanup.
  EXPECT_TRUE(Holds(held.StillHeld()));
}

TEST_F(LockTest, AFailedReleaseIsRepeated) {
  const auto session = Open();
  Lock lock(*session, "l");
  ASSERT_TRUE(lock.Acquire().ok());
  cluster.FailWith(0, {grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"});
  EXPECT_FALSE(lock.Release(kShortCall).ok());
  cluster.FailWith(0, grpc::Status::OK);
  EXPECT_TRUE(Eventually([&] { return cluster.KeysFrom("l/").empty(); }));
}

TEST_F(LockTest, DoesNotTakeOverAKeyThatIsStillToBeDeleted) {
  const auto session = Open();
  Lock lock(*session, "l");
  ASSERT_TRUE(lock.Acquire().ok());
  const std::int64_t token = lock.token();
  cluster.FailWith(0, {grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"});
  EXPECT_FALSE(lock.Release(kShortCall).ok());
  cluster.FailWith(0, grpc::Status::OK);
  ASSERT_TRUE(lock.Acquire().ok());
  EXPECT_GT(lock.token(), token);
  EXPECT_TRUE(Holds(lock.StillHeld()));
}

TEST_F(LockTest, IsNotGrantedByAResponseThatArrivesAfterTheSessionIsLost) {
  const auto session = Open(seconds(1));
  Lock lock(*session, "l");
  const absl::Status status =
      RespondAfterTheLossOf(*session, [&](const WaitOptions& options) { return lock.Acquire(options); });
  EXPECT_EQ(status, session->status());
}

TEST_F(LockTest, IsNotWaitedForWithoutALease) {
  const auto session = Open(seconds(20));
  cluster.Put("l/1", "");
  Lock lock(*session, "l");
  Waiter waiter(lock, {});
  ASSERT_TRUE(cluster.WaitForWatches(1));
  cluster.RemoveLease(session->lease());
  // A broken stream makes the session renew early, so the TTL can be long enough not to expire by itself.
  cluster.Kill(0);
  cluster.Restart(0);
  EXPECT_TRUE(absl::IsNotFound(waiter.Join()));
  EXPECT_TRUE(absl::IsNotFound(lock.Acquire())) << "nor is it asked for again";
  EXPECT_EQ(cluster.KeysFrom("l/"), Keys{"l/1"});
}

TEST_F(LockTest, AWaiterWhoseKeyIsDeletedFails) {
  const auto session = Open();
  cluster.Put("l/1", "");
  Lock lock(*session, "l");
  Waiter waiter(lock, {});
  ASSERT_TRUE(cluster.WaitForWatches(1));
  cluster.Delete(KeyOf("l", *session));
  cluster.Delete("l/1");
  EXPECT_TRUE(absl::IsAborted(waiter.Join()));
}

TEST_F(LockTest, FindsItsKeyAfterALostResponse) {
  const auto session = Open();
  Lock lock(*session, "l");
  cluster.LoseTransactionResponses(1);
  const absl::Status status = lock.Acquire();
  ASSERT_TRUE(status.ok()) << MessageOf(status);
  EXPECT_EQ(lock.token(), cluster.revision());
}

TEST_F(LockTest, IsGrantedDespiteACompaction) {
  const auto session = Open();
  cluster.Put("l/1", "");
  Lock lock(*session, "l");
  Waiter waiter(lock, {});
  ASSERT_TRUE(cluster.WaitForWatches(1));
  cluster.Kill(0);
  cluster.Delete("l/1");
  cluster.Put("elsewhere", "");
  cluster.Compact(cluster.revision());
  cluster.Restart(0);
  EXPECT_TRUE(waiter.Join().ok());
  EXPECT_TRUE(Holds(lock.StillHeld()));
}

TEST_F(LockTest, ReleasesNothingThatIsNotItsOwn) {
  const auto session = Open();
  Lock lock(*session, "l");
  EXPECT_TRUE(lock.Release().ok());
  ASSERT_TRUE(lock.Acquire().ok());
  // Another client recreated the key.
  cluster.Delete(lock.key());
  cluster.Put(lock.key(), "");
  EXPECT_TRUE(lock.Release().ok());
  EXPECT_EQ(cluster.KeysFrom("l/"), Keys{lock.key()});
}

}  // namespace
}  // namespace cairn::kv::client
