#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/statusor.h>

#include <cstddef>
#include <memory>
#include <string>

#include "raft/thread/thread.h"

namespace cairn::kv::auth {

// Schedules bcrypt, which cannot be interrupted and may run for days. No hash delays the jobs of another
// account by more than an ordinary hash takes, and none delays shutdown. Thread-safe.
//
// The jobs of one account run in order, and accounts take turns. Each hash has a detached thread; a
// dispatcher thread starts them and runs the callbacks.
class PasswordQueue {
 public:
  struct Job {
    std::string account;
    int cost = 0;
    // Polled until `done` is called. An error ends the job with it; a running hash is abandoned.
    absl::AnyInvocable<absl::Status()> check_cancelled = nullptr;
    absl::AnyInvocable<absl::StatusOr<std::string>()> run;  // Must own its inputs: it may outlive the queue.
    absl::AnyInvocable<void(absl::StatusOr<std::string>)> done = nullptr;  // Called once.
  };

  // Beyond this limit, the newest job of the longest account queue fails with TooManyRequests().
  static constexpr std::size_t kMaxWaiting = 1024;
  static constexpr std::size_t kMaxExpensiveRunning = 16;

  // Hashes up to `usual_cost` share `concurrency` slots; the others count as expensive. The cost is clamped
  // so that an ordinary hash may take between a quarter of a second and two seconds.
  PasswordQueue(std::size_t concurrency, int usual_cost);
  ~PasswordQueue();  // REQUIRES: every `done` was called.

  void Submit(Job job);

 private:
  class Scheduler;

  const std::shared_ptr<Scheduler> scheduler_;  // Shared with the detached threads.
  Thread dispatcher_;
};

}  // namespace cairn::kv::auth
