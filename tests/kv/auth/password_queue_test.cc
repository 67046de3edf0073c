#include "kv/auth/password_queue.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <vector>

#include "kv/model/errors.h"

namespace cairn::kv::auth {
namespace {

class AuthPasswordQueue : public ::testing::Test {
 protected:
  using Result = std::future<absl::StatusOr<std::string>>;

  // Its hash runs until `release_`, if it is `held`. The result is its place among those that began.
  Result Submit(const std::string& account, int cost, bool held = false) {
    std::promise<absl::StatusOr<std::string>> promise;
    Result result = promise.get_future();
    queue_->Submit(
        {.account = account,
         .cost = cost,
         .check_cancelled = [this] { return wanted_ ? absl::OkStatus() : absl::CancelledError("gone"); },
         .run = [held, release = release_, began = began_]() -> absl::StatusOr<std::string> {
           const int place = ++*began;
           began->notify_all();
           if (held) release->WaitForNotification();
           return std::to_string(place);
         },
         .done = [promise = std::move(promise)](
                     absl::StatusOr<std::string> value) mutable { promise.set_value(std::move(value)); }});
    return result;
  }

  const std::shared_ptr<absl::Notification> release_ = std::make_shared<absl::Notification>();
  const std::shared_ptr<std::atomic<int>> began_ = std::make_shared<std::atomic<int>>(0);
  std::atomic<bool> wanted_{true};
  std::unique_ptr<PasswordQueue> queue_ = std::make_unique<PasswordQueue>(1, 10);
};

TEST_F(AuthPasswordQueue, AnExpensiveHashBlocksNeitherOtherAccountsNorShutdown) {
  Result slow = Submit("slow", 31, true);
  Result behind = Submit("slow", 31);
  began_->wait(0);
  EXPECT_TRUE(Submit("ordinary", 10).get().ok());
  EXPECT_TRUE(Submit("expensive", 14).get().ok());
  wanted_ = false;
  EXPECT_TRUE(absl::IsCancelled(slow.get().status()));
  EXPECT_TRUE(absl::IsCancelled(behind.get().status()));
  queue_.reset();
  EXPECT_EQ(*began_, 3);
  release_->Notify();
}

TEST_F(AuthPasswordQueue, AFloodOnOneAccountDoesNotStarveAnother) {
  std::vector<Result> flood;
  flood.push_back(Submit("flood", 10, true));
  began_->wait(0);
  while (flood.size() <= PasswordQueue::kMaxWaiting) flood.push_back(Submit("flood", 10));
  Result other = Submit("other", 10);
  EXPECT_EQ(flood.back().get().status(), errors::TooManyRequests());
  flood.pop_back();
  release_->Notify();
  EXPECT_EQ(other.get().value_or("failed"), "2");
  for (Result& result : flood) EXPECT_TRUE(result.get().ok());
}

}  // namespace
}  // namespace cairn::kv::auth
