#include "raft/thread/job.h"

#include <gtest/gtest.h>

#include <atomic>
#include <semaphore>
#include <set>
#include <thread>
#include <vector>

namespace cairn {
namespace {

constexpr std::chrono::minutes kJobPatience{1};

TEST(Job, RunsAgainAfterEachPause) {
  std::counting_semaphore<> runs(0);
  const Job job([&](const std::stop_token& /*stop*/) -> Job::Pause {
    runs.release();
    return std::chrono::milliseconds(1);
  });
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(runs.try_acquire_for(kJobPatience));
}

TEST(Job, AWakeEndsAPauseEvenIfItComesDuringTheRun) {
  std::counting_semaphore<> began(0);
  std::counting_semaphore<> may_end(0);
  Job job([&](const std::stop_token& /*stop*/) -> Job::Pause {
    began.release();
    may_end.acquire();
    return std::chrono::hours(1);
  });
  EXPECT_TRUE(began.try_acquire_for(kJobPatience));
  job.Wake();
  may_end.release(2);
  EXPECT_TRUE(began.try_acquire_for(kJobPatience));
}

TEST(Job, WaitsForNoOtherJob) {
  constexpr int kJobs = 8;
  std::counting_semaphore<> began(0);
  std::vector<Job> jobs;
  for (int i = 0; i < kJobs; ++i) {
    jobs.emplace_back([&](const std::stop_token& stop) -> Job::Pause {
      began.release();
      SleepUnlessStopped(stop, std::chrono::hours(1));
      return std::nullopt;
    });
  }
  for (int i = 0; i < kJobs; ++i) ASSERT_TRUE(began.try_acquire_for(kJobPatience));
}

TEST(Job, JobsThatPauseShareThreads) {
  std::set<std::thread::id> threads;
  std::counting_semaphore<> ran(0);
  std::vector<Job> jobs;
  for (int i = 0; i < 200; ++i) {
    jobs.emplace_back([&](const std::stop_token& /*stop*/) -> Job::Pause {
      threads.insert(std::this_thread::get_id());
      ran.release();
      return std::chrono::hours(1);
    });
    ASSERT_TRUE(ran.try_acquire_for(kJobPatience));
  }
  EXPECT_LT(threads.size(), jobs.size() / 2);
}

TEST(Job, StopWaitsForTheBodyAndNoRunFollows) {
  std::counting_semaphore<> began(0);
  std::atomic<int> ended = 0;
  Job job([&](const std::stop_token& stop) -> Job::Pause {
    began.release();
    SleepUnlessStopped(stop, std::chrono::hours(1));
    ++ended;
    return Job::Clock::duration::zero();
  });
  ASSERT_TRUE(began.try_acquire_for(kJobPatience));
  job.Stop();
  job.Wake();
  EXPECT_EQ(ended, 1);
  EXPECT_FALSE(began.try_acquire());
}

}  // namespace
}  // namespace cairn
