#include "kv/api/backend/leader_wait.h"

#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace {

absl::Status TimedOutWithoutLeader() { return raft::MakeRaftError(raft::RaftError::kTimeout, "no leader"); }

}  // namespace

bool LeaderWait::IsOutcomeUnknown(const absl::Status& status) {
  const std::optional<raft::RaftError> error = raft::RaftErrorOf(status);
  if (error == raft::RaftError::kTimeout) return status != TimedOutWithoutLeader();
  return error == raft::RaftError::kUnknown || error == raft::RaftError::kStopped;
}

void LeaderWait::Propose(const Limit& limit, raft::Flow flow, Payload command, raft::ProposeDone done) {
  Retry(
      limit,
      [this, flow, command = std::move(command)](raft::ProposeDone attempted) {
        raft::Requests requests;
        requests.proposals.push_back({.command = command, .done = std::move(attempted), .flow = flow});
        group_.Submit(std::move(requests));
      },
      std::move(done));
}

void LeaderWait::ReadBarrier(const Limit& limit, raft::ReadDone done) {
  Retry(
      limit, [this](raft::ReadDone attempted) { group_.ReadBarrier(std::move(attempted)); }, std::move(done));
}

void LeaderWait::Park(const Limit& limit, Resume resume) {
  if (limit.deadline == std::chrono::steady_clock::time_point{})
    return resume(raft::MakeRaftError(raft::RaftError::kTimeout, "the request does not wait"));
  absl::ReleasableMutexLock lock(&mu_);
  if (!stopped_) {
    waiting_.emplace_back(limit, std::move(resume));
    return;
  }
  lock.Release();
  resume(errors::Stopped());
}

void LeaderWait::Tick(std::chrono::steady_clock::time_point now) {
  const bool has_leader = group_.has_leader();
  absl::ReleasableMutexLock lock(&mu_);
  leaderless_since_ = has_leader ? std::nullopt : std::optional(leaderless_since_.value_or(now));
  leaderless_time_ = now - leaderless_since_.value_or(now);
  const bool stopped = stopped_;
  std::vector<std::pair<Limit, Resume>> waiting = std::exchange(waiting_, {});
  lock.Release();
  for (auto& [limit, resume] : waiting) {
    if (now >= limit.deadline || (limit.cancelled != nullptr && *limit.cancelled)) {
      resume(TimedOutWithoutLeader());
    } else if (!stopped && has_leader) {
      resume(absl::OkStatus());
    } else {
      Park(limit, std::move(resume));
    }
  }
}

void LeaderWait::Stop() {
  {
    const absl::MutexLock lock(&mu_);
    stopped_ = true;
  }
  Tick(std::chrono::steady_clock::now());
}

}  // namespace cairn::kv::api
