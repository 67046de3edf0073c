#include "kv/client/lock.h"

#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <thread>

#include "kv/client/subscription.h"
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

TEST_F(LockTest, ExcludesAnotherObjectOfItsSession) {
  const auto session = Open();
  Lock first(*session, "l");
  Lock second(*session, "l");
  ASSERT_TRUE(first.Acquire().ok());
  const pb::Compare held_by_first = first.StillHeld();
  EXPECT_FALSE(second.TryAcquire().value());
  EXPECT_TRUE(IsHeldByAnother(second.Acquire({.timeout = milliseconds(20)})));
  EXPECT_TRUE(second.Release().ok());
  EXPECT_TRUE(Holds(held_by_first));

  std::atomic<bool> waits = false;
  Waiter waiter(second, {.on_wait = [&](const mvccpb::KeyValue&) { waits = true; }});
  EXPECT_TRUE(Eventually([&] { return waits.load(); }));
  ASSERT_TRUE(first.Release().ok());
  ASSERT_TRUE(waiter.Join().ok());
  EXPECT_FALSE(Holds(held_by_first));
  EXPECT_TRUE(Holds(second.StillHeld()));
}

TEST_F(LockTest, IsTakenOverFromADestroyedObjectOfItsSession) {
  const auto session = Open();
  ASSERT_TRUE(Lock(*session, "l").Acquire().ok());
  Lock next(*session, "l");
  ASSERT_TRUE(next.TryAcquire().value());
  EXPECT_TRUE(next.Release().ok());
  EXPECT_EQ(cluster.KeysFrom("l/"), Keys{});
}

TEST_F(LockTest, ATryLeavesNoKeyBehindAHolder) {
  const auto session = Open();
  cluster.Put("l/1", "");
  Lock lock(*session, "l");
  EXPECT_FALSE(lock.TryAcquire().value());
  EXPECT_EQ(cluster.KeysFrom("l/"), Keys{"l/1"});
  cluster.Delete("l/1");
  EXPECT_TRUE(lock.TryAcquire().value());
}

TEST_F(LockTest, AWaitNamesTheHolderAndThenAKeyWithoutALease) {
  const auto theirs = Open();
  const auto ours = Open();
  Lock held(*theirs, "l");
  ASSERT_TRUE(held.Acquire().ok());
  Lock lock(*ours, "l");
  const auto named = [&] {
    std::stop_source cancel;
    std::string key;
    const auto on_wait = [&](const mvccpb::KeyValue& holder) {
      key = holder.key();
      cancel.request_stop();
    };
    EXPECT_TRUE(absl::IsCancelled(lock.Acquire({.cancel = cancel.get_token(), .on_wait = on_wait})));
    return key;
  };
  EXPECT_EQ(named(), held.key());
  cluster.Put("l/config", "data");
  EXPECT_EQ(named(), "l/config");
}

TEST_F(LockTest, TellsItsHolderWhenTheKeyIsGone) {
  const auto session = Open();
  Lock lock(*session, "l");
  EXPECT_TRUE(lock.lost().stop_requested());
  ASSERT_TRUE(lock.Acquire().ok());
  const std::stop_token first = lock.lost();
  ASSERT_TRUE(cluster.WaitForWatches(1));
  EXPECT_FALSE(first.stop_requested());
  cluster.Delete(lock.key());
  EXPECT_TRUE(Eventually([&] { return first.stop_requested(); }));

  ASSERT_TRUE(lock.Acquire().ok());
  const std::stop_token second = lock.lost();
  EXPECT_FALSE(second.stop_requested());
  ASSERT_TRUE(session->Close().ok());
  EXPECT_TRUE(second.stop_requested());
}

TEST_F(LockTest, TellsItsHolderWhileASubscriptionsCallbackBlocks) {
  const auto session = Open();
  Lock lock(*session, "l");
  ASSERT_TRUE(lock.Acquire().ok());
  const std::stop_token lost = lock.lost();
  std::atomic<bool> has_returned = false;
  const auto block = [&](const pb::WatchResponse&) {
    cluster.Delete(lock.key());
    EXPECT_TRUE(Eventually([&] { return lost.stop_requested(); }));
    has_returned = true;
  };
  const auto busy = Subscription::Open(client, {.watch = {.key = "k"}, .on_events = block}).value();
  cluster.Put("k", "v");
  EXPECT_TRUE(Eventually([&] { return has_returned.load(); }, seconds(60)));
}

TEST_F(LockTest, TellsItsHolderOfADeletionThatWasCompacted) {
  const auto session = Open();
  Lock lock(*session, "l");
  ASSERT_TRUE(lock.Acquire().ok());
  cluster.Delete(lock.key());
  cluster.Compact(cluster.Put(lock.key(), "another's"));
  const std::stop_token lost = lock.lost();
  EXPECT_TRUE(Eventually([&] { return lost.stop_requested(); }));
}

TEST_F(LockTest, TakesTheLongestDurationAsNoTimeout) {
  constexpr milliseconds kNone = milliseconds::max();
  constexpr CallOptions kCall = {.timeout = kNone, .dial_timeout = kNone, .attempt_timeout = kNone};
  Client patient(cluster.endpoints(),
                 {.dial_timeout = kNone, .keepalive_time = kNone, .keepalive_timeout = kNone});
  const auto watcher = patient.Watch({.key = "l/1", .open_timeout = kNone, .first_open_timeout = kNone});
  ASSERT_TRUE(patient.Put("l/1", "", kCall).ok());
  EXPECT_TRUE(watcher->Next(kNone).ok());
  const auto session = Session::Open(patient, {.call = kCall}).value();
  Lock lock(*session, "l");
  Waiter waiter(lock, {.timeout = kNone, .call = kCall});
  EXPECT_TRUE(cluster.WaitForWatches(2));
  cluster.Delete("l/1");
  EXPECT_TRUE(waiter.Join().ok());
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
  std::optional<Lock> held(std::in_place, *session, "l");
  ASSERT_TRUE(held->Acquire().ok());
  const pb::Compare still_held = held->StillHeld();
  held.reset();
  Lock again(*session, "l");
  cluster.LoseTransactionResponses(kAll);
  EXPECT_FALSE(again.Acquire({.call = kShortCall}).ok());
  cluster.LoseTransactionResponses(0);
  EXPECT_TRUE(again.Release().ok());  // Completes the cleanup.
  EXPECT_TRUE(Holds(still_held));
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
