#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <vector>

#include "raft/replica/group.h"

namespace cairn::kv::api {

// Holds client calls from a member's start until its state is known to be current. Without it, a client that
// returns at once could read an older revision than before, get a member list without URLs, or hear "no
// leader" from a healthy cluster. etcd keeps its port silent for that time. cairn cannot, because diagnosis
// and backups must work without a quorum. If the start lasts, held handshakes keep balanced calls away.
//
// The limits on requests in flight and on the port's memory bound the held calls. Thread-safe.
class StartGate : public std::enable_shared_from_this<StartGate> {
 public:
  using Clock = std::chrono::steady_clock;
  // Succeeds if the member has published itself and passed a read barrier.
  using Confirm = std::function<void(raft::ReadDone)>;

  struct Call {
    Clock::time_point deadline;
    absl::Status at_deadline;
    // Once the member has lacked a leader for this long, the call ends with `if_leaderless`. OK lets it use
    // the state that there is.
    Clock::duration leaderless_limit = Clock::duration::max();
    absl::Status if_leaderless = {};
    bool fails_over = false;  // Its client tries another member if this one says that it catches up.
    const std::atomic<bool>* cancelled = nullptr;
    absl::AnyInvocable<void(absl::Status)> resume = nullptr;  // Called once, on any thread.
  };

  // Without `confirm` the gate is open. REQUIRES: a shared_ptr owns it.
  explicit StartGate(Confirm confirm) : confirm_(std::move(confirm)), open_(confirm_ == nullptr) {}

  [[nodiscard]] bool is_open() const { return open_.load(std::memory_order_acquire); }

  // Whether other members serve while this one does not.
  void SetCatchingUp(bool catches_up) { catches_up_ = catches_up; }
  [[nodiscard]] bool catches_up() const { return catches_up_; }

  // `leaderless` is how long the member has lacked a leader.
  void Hold(Call call, Clock::duration leaderless) ABSL_LOCKS_EXCLUDED(mu_);
  void Tick(Clock::time_point now, Clock::duration leaderless) ABSL_LOCKS_EXCLUDED(mu_);
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);  // Current and future calls end as at their deadline.

 private:
  void OnConfirmed(const absl::Status& status) ABSL_LOCKS_EXCLUDED(mu_);
  void MaybeConfirm() ABSL_LOCKS_EXCLUDED(mu_);
  std::vector<Call> TakeHeld() ABSL_LOCKS_EXCLUDED(mu_);

  const Confirm confirm_;
  std::atomic<bool> open_;
  std::atomic<bool> catches_up_ = false;
  absl::Mutex mu_;
  bool confirming_ ABSL_GUARDED_BY(mu_) = false;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Call> held_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api
