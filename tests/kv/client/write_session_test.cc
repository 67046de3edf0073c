#include "kv/client/write_session.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;

TEST(SessionNumbers, AcknowledgesOnlyBelowTheOldestPendingNumber) {
  SessionNumbers numbers(7, kMinSessionTtl, {});
  EXPECT_EQ(numbers.answered(), 0U);
  const std::uint64_t first = numbers.Take();
  const std::uint64_t second = numbers.Take();
  const std::uint64_t third = numbers.Take();
  EXPECT_EQ(first, 1U);
  numbers.GiveBack(second);
  EXPECT_EQ(numbers.answered(), 0U);
  numbers.GiveBack(first);
  EXPECT_EQ(numbers.answered(), 2U);
  numbers.GiveBack(third);
  EXPECT_EQ(numbers.answered(), 3U);
  EXPECT_EQ(numbers.Take(), 4U);
}

TEST(WriteSession, IsOpenedOnceForAllThreads) {
  WriteSession session;
  std::atomic<int> opened{0};
  std::vector<std::thread> threads;
  for (int i = 0; i < 8; ++i) {
    threads.emplace_back([&] {
      const auto numbers =
          session.Get(milliseconds(20'000), [&]() -> absl::StatusOr<std::int64_t> { return ++opened; });
      ASSERT_TRUE(numbers.ok());
      (*numbers)->Take();
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(opened, 1);
}

TEST(WriteSession, IsOpenedAgainWhenTheClusterHasForgottenIt) {
  WriteSession session;
  std::int64_t opened = 0;
  const auto open = [&]() -> absl::StatusOr<std::int64_t> { return ++opened; };
  const auto first = *session.Get(milliseconds(1), open);
  first->Take();
  session.Forget(first);
  const auto second = *session.Get(milliseconds(1), open);
  EXPECT_EQ(second->Take(), 1U);
  session.Forget(first);  // Another thread notices late.
  EXPECT_EQ(*session.Get(milliseconds(1), open), second);
  EXPECT_EQ(opened, 2);
}

TEST(WriteSession, IsOpenedAgainBeforeItCanExpireDuringACall) {
  using std::chrono::seconds;
  WriteSession session;
  std::int64_t opened = 0;
  const auto open = [&]() -> absl::StatusOr<std::int64_t> { return ++opened; };
  const auto sessions_after = [&](seconds time, milliseconds timeout) {
    (*session.Get(timeout, open, SteadyTime(time)))->Renewed(SteadyTime(time));
    return opened;
  };
  for (const int time : {0, 15, 30, 45}) EXPECT_EQ(sessions_after(seconds(time), seconds(5)), 1);
  EXPECT_EQ(sessions_after(seconds(65), seconds(5)), 2) << "it may end 22.5 s after its last request";
  EXPECT_EQ(sessions_after(seconds(66), seconds(60)), 3);
  EXPECT_EQ(sessions_after(seconds(67), seconds(60)), 3);
  (*session.Get(seconds(5), open, SteadyTime(seconds(68))))->LeftInDoubt(SteadyTime(seconds(73)));
  EXPECT_EQ(sessions_after(seconds(155), seconds(5)), 3)
      << "only this session can reject the delayed request";
  EXPECT_EQ(sessions_after(seconds(245), seconds(5)), 4);
  EXPECT_EQ(SessionTtlFor(milliseconds::max()), std::chrono::minutes(20));
}

TEST(WriteSession, IsSkippedIfTheClusterHasNoSessions) {
  WriteSession session;
  int asked = 0;
  const auto unknown = [&]() -> absl::StatusOr<std::int64_t> {
    ++asked;
    return absl::UnimplementedError("unknown service cairn.v1.Session");
  };
  const auto away = []() -> absl::StatusOr<std::int64_t> { return absl::UnavailableError("no leader"); };
  const auto full = []() -> absl::StatusOr<std::int64_t> { return absl::ResourceExhaustedError("too many"); };
  EXPECT_TRUE(absl::IsUnavailable(session.Get(milliseconds(1), away).status()));
  EXPECT_EQ(*session.Get(milliseconds(1), full), nullptr);
  EXPECT_EQ(*session.Get(milliseconds(1), unknown), nullptr);
  EXPECT_EQ(*session.Get(milliseconds(1), unknown), nullptr);
  EXPECT_EQ(asked, 1) << "an etcd does not learn it";
}

}  // namespace
}  // namespace cairn::kv::client
