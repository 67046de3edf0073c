#include "kv/auth/password_queue.h"

#include <absl/synchronization/mutex.h>
#include <pthread.h>
#include <sched.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "kv/model/errors.h"

namespace cairn::kv::auth {

class PasswordQueue::Scheduler : public std::enable_shared_from_this<Scheduler> {
 public:
  Scheduler(std::size_t concurrency, int usual_cost)
      : max_ordinary_cost_(std::clamp(usual_cost, 12, 15)), ordinary_slots_(concurrency) {}

  void Add(Job job) {
    const absl::MutexLock lock(&mu_);
    const auto [position, added] = accounts_.try_emplace(job.account);
    if (added) position->second.turn = ++turns_;
    position->second.waiting.push_back(std::move(job));
    changed_ = true;
    if (++waiting_ <= kMaxWaiting) return;
    Account* longest = &position->second;
    for (auto& [name, account] : accounts_) {
      if (account.waiting.size() > longest->waiting.size()) longest = &account;
    }
    End(longest->waiting.back(), errors::TooManyRequests());
    longest->waiting.pop_back();
    --waiting_;
  }

  void Stop() {
    const absl::MutexLock lock(&mu_);
    stopping_ = changed_ = true;
  }

  void Dispatch() {
    for (;;) {
      std::vector<absl::AnyInvocable<void()>> callbacks;
      {
        const absl::MutexLock lock(&mu_);
        mu_.AwaitWithTimeout(absl::Condition(&changed_),
                             accounts_.empty() ? absl::InfiniteDuration() : kPollInterval);
        if (stopping_) return;
        changed_ = false;
        DropCancelled();
        while (Account* const next = NextToRun()) Start(*next);
        callbacks.swap(callbacks_);
      }
      for (auto& callback : callbacks) callback();
    }
  }

 private:
  static constexpr absl::Duration kPollInterval = absl::Milliseconds(50);
  static constexpr std::chrono::seconds kIdlePriorityAfter{10};

  struct Account {
    std::list<Job> waiting;
    std::optional<Job> running;  // Abandoned if its `done` is null.
    pthread_t thread = {};
    std::chrono::steady_clock::time_point lower_priority_at;
    std::uint64_t turn = 0;  // The lowest goes next.
  };

  void End(Job& job, absl::StatusOr<std::string> result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    callbacks_.emplace_back([done = std::exchange(job.done, nullptr), result = std::move(result)]() mutable {
      done(std::move(result));
    });
  }

  bool EndIfCancelled(Job& job) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const absl::Status status = job.check_cancelled();
    if (!status.ok()) End(job, status);
    return !status.ok();
  }

  void DropCancelled() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    for (auto& [name, account] : accounts_) {
      for (Job& job : account.waiting) EndIfCancelled(job);
      waiting_ -= account.waiting.remove_if([](const Job& job) { return job.done == nullptr; });
      if (!account.running || (account.running->done != nullptr && !EndIfCancelled(*account.running)))
        continue;
      if (std::chrono::steady_clock::now() < account.lower_priority_at) continue;
      account.lower_priority_at = std::chrono::steady_clock::time_point::max();
      const sched_param none{};
      pthread_setschedparam(account.thread, SCHED_IDLE, &none);
    }
    std::erase_if(accounts_,
                  [](const auto& one) { return !one.second.running && one.second.waiting.empty(); });
  }

  std::size_t& FreeSlotsFor(const Job& job) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return job.cost <= max_ordinary_cost_ ? ordinary_slots_ : expensive_slots_;
  }

  Account* NextToRun() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    Account* next = nullptr;
    for (auto& [name, account] : accounts_) {
      if (account.running || account.waiting.empty() || FreeSlotsFor(account.waiting.front()) == 0) continue;
      if (next == nullptr || account.turn < next->turn) next = &account;
    }
    return next;
  }

  void Start(Account& account) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    Job& job = account.running.emplace(std::move(account.waiting.front()));
    account.waiting.pop_front();
    --waiting_;
    --FreeSlotsFor(job);
    account.lower_priority_at = std::chrono::steady_clock::now() + kIdlePriorityAfter;
    try {
      Thread thread("cairn-bcrypt",
                    [self = shared_from_this(), &account, run = std::move(job.run)]() mutable {
                      absl::StatusOr<std::string> result = run();
                      const absl::MutexLock lock(&self->mu_);
                      self->Finish(account, std::move(result));
                    });
      account.thread = thread.Detach();
    } catch (const std::system_error&) {  // The process is at its limit of threads.
      Finish(account, errors::TooManyRequests());
    }
  }

  void Finish(Account& account, absl::StatusOr<std::string> result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (account.running->done != nullptr) End(*account.running, std::move(result));
    ++FreeSlotsFor(*account.running);
    account.running.reset();
    account.turn = ++turns_;
    changed_ = true;
  }

  const int max_ordinary_cost_;
  absl::Mutex mu_;
  std::map<std::string, Account> accounts_ ABSL_GUARDED_BY(mu_);  // Only accounts with a job.
  std::vector<absl::AnyInvocable<void()>> callbacks_ ABSL_GUARDED_BY(mu_);
  std::size_t waiting_ ABSL_GUARDED_BY(mu_) = 0;
  std::size_t ordinary_slots_ ABSL_GUARDED_BY(mu_);
  std::size_t expensive_slots_ ABSL_GUARDED_BY(mu_) = kMaxExpensiveRunning;
  std::uint64_t turns_ ABSL_GUARDED_BY(mu_) = 0;
  bool changed_ ABSL_GUARDED_BY(mu_) = false;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
};

PasswordQueue::PasswordQueue(std::size_t concurrency, int usual_cost)
    : scheduler_(std::make_shared<Scheduler>(concurrency, usual_cost)),
      dispatcher_("cairn-bcrypt", [this] { scheduler_->Dispatch(); }) {}

PasswordQueue::~PasswordQueue() {
  scheduler_->Stop();
  dispatcher_.Stop();
}

void PasswordQueue::Submit(Job job) { scheduler_->Add(std::move(job)); }

}  // namespace cairn::kv::auth
