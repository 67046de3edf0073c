#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "raft/replica/group.h"

namespace cairn::kv::api {

// Holds requests that Raft rejected for lack of a leader or for overload, and resubmits them later
// (docs/internals/api.md). This is safe because they are in no log. The limits on
// requests in flight, streams and renewals bound their number. Thread-safe.
class LeaderWait {
 public:
  struct Limit {
    std::chrono::steady_clock::time_point deadline;
    bool wait = true;                              // False: fail without a leader, as `hasleader` asks.
    const std::atomic<bool>* cancelled = nullptr;  // Set when the client has cancelled.
    // Until then, a request rejected for overload is resubmitted at every tick.
    std::chrono::steady_clock::time_point overload_deadline = {};
  };
  // Called with OK once there is a leader, or with the request's error.
  using Resume = absl::AnyInvocable<void(absl::Status)>;
  explicit LeaderWait(raft::Group& group) : group_(group) {}

  static bool IsNoLeader(const absl::Status& status) {
    return !status.ok() && raft::RaftErrorOf(status) == raft::RaftError::kNoLeader;
  }
  static bool IsOverload(const absl::Status& status) {
    return !status.ok() && raft::RaftErrorOf(status) == raft::RaftError::kOverloaded;
  }
  // Whether a proposal that failed with `status` may be in a log.
  static bool IsOutcomeUnknown(const absl::Status& status);

  // Repeats `attempt` until its callback gets a result that is not retried, and passes that to `done`.
  template <typename Result, typename Attempt>
  void Retry(const Limit& limit, Attempt attempt, absl::AnyInvocable<void(Result)> done) {
    attempt([this, limit, attempt, done = std::move(done)](Result result) mutable {
      if (IsOverload(StatusIn(result))) {
        return Park({.deadline = limit.overload_deadline, .cancelled = limit.cancelled},
                    [this, limit, attempt = std::move(attempt), done = std::move(done),
                     overload = StatusIn(result)](const absl::Status& status) mutable {
                      status.ok() ? Retry(limit, std::move(attempt), std::move(done)) : done(overload);
                    });
      }
      if (!limit.wait || !IsNoLeader(StatusIn(result))) return done(std::move(result));
      Park(limit,
           [this, limit, attempt = std::move(attempt), done = std::move(done)](absl::Status status) mutable {
             status.ok() ? Retry(limit, std::move(attempt), std::move(done)) : done(std::move(status));
           });
    });
  }
  void Propose(const Limit& limit, raft::Flow flow, Payload command, raft::ProposeDone done);
  void ReadBarrier(const Limit& limit, raft::ReadDone done);

  // How long the ticks have found no leader; zero if there is one.
  [[nodiscard]] std::chrono::steady_clock::duration leaderless_time() const {
    return group_.has_leader() ? std::chrono::steady_clock::duration::zero() : leaderless_time_.load();
  }

  void Tick(std::chrono::steady_clock::time_point now);
  void Stop();  // Fails all current and future waiters.

 private:
  static const absl::Status& StatusIn(const absl::Status& status) { return status; }
  template <typename Value>
  static const absl::Status& StatusIn(const absl::StatusOr<Value>& result) {
    return result.status();
  }
  void Park(const Limit& limit, Resume resume);

  raft::Group& group_;
  std::atomic<std::chrono::steady_clock::duration> leaderless_time_{};
  absl::Mutex mu_;
  std::optional<std::chrono::steady_clock::time_point> leaderless_since_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<std::pair<Limit, Resume>> waiting_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api
