#include "kv/etcd/takeover/forwarder.h"

#include <utility>

#include "kv/auth/errors.h"
#include "kv/client/failure.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"

namespace cairn::kv::etcd::takeover {
namespace {

constexpr absl::Duration kForwardTimeout =
    absl::Seconds(7);  // etcd's own, with its default election timeout.

// Whether the fence, or stopping etcd after the cut-over, can have caused the error.
bool MayComeFromCutover(const absl::Status& status) {
  return client::OutcomeOf(status) == client::Outcome::kNotApplied && !raft::RaftErrorOf(status) &&
         (IsError(status, errors::Corrupt()) || absl::IsAborted(status) || absl::IsUnavailable(status) ||
          absl::IsDeadlineExceeded(status));
}

std::vector<std::unique_ptr<api::BlockingPool>> MakePools() {
  std::vector<std::unique_ptr<api::BlockingPool>> pools;
  for (const std::size_t threads : {128U, 4U, 16U, 16U, 8U, 8U})  // In the order of Pool.
    pools.push_back(std::make_unique<api::BlockingPool>(SIZE_MAX, threads));
  return pools;
}

}  // namespace

Forwarder::Forwarder(LocalGroup& the_local, Source& the_source, AuthMirror& the_users)
    : local(the_local), source(the_source), users(the_users), pools_(MakePools()) {}

void Forwarder::Run(Pool pool, Job job) {
  const absl::Time deadline = MonotonicNow() + kForwardTimeout;
  {
    const absl::ReaderMutexLock lock(&mu_);
    if (!pools_.empty()) {
      pools_[static_cast<std::size_t>(pool)]->Run(
          [job = std::move(job), deadline]() mutable { job(deadline); });
      return;
    }
  }
  job(deadline);
}

void Forwarder::EndThreads() {
  std::vector<std::unique_ptr<api::BlockingPool>> pools = MakePools();
  const absl::MutexLock lock(&mu_);
  if (!pools_.empty()) pools.swap(pools_);
}

void Forwarder::Stop() {
  std::vector<std::unique_ptr<api::BlockingPool>> pools;
  const absl::MutexLock lock(&mu_);
  pools.swap(pools_);  // The workers are joined after the lock is released.
}

Forwarded Forwarder::Send(Hold hold, absl::Time deadline, absl::FunctionRef<Forwarded()> send) {
  while (true) {
    const FollowState state = local.state();
    if (local.stopped()) return errors::Stopped();
    if (HasTakenOver(state.phase)) return nullptr;
    if (state.phase <= FollowPhase::kLoading) return errors::LoadingFromEtcd();
    if (MonotonicNow() >= deadline) return errors::Timeout();
    if (hold == Hold::kWhileFenced && state.phase >= FollowPhase::kFencing) {
      absl::SleepFor(absl::Milliseconds(5));
      continue;
    }
    Forwarded result = send();
    if (result.ok()) return result;
    if (!MayComeFromCutover(result.status())) return ErrorForClient(result.status());
    CAIRN_RETURN_IF_ERROR(local.Barrier());
    if (local.state().version == state.version) return ErrorForClient(result.status());
  }
}

// etcd's own errors pass unchanged. A failed connection becomes the etcd error that clients treat alike.
absl::Status Forwarder::ErrorForClient(const absl::Status& status) {
  if (absl::IsAborted(status)) return errors::Timeout();
  if (client::EndpointOf(status).empty()) return status;
  if (IsError(status, errors::NoSpace())) warning_.Log(DescribeError(status));  // No alarm here shows it.
  const bool transport = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
                         absl::IsCancelled(status) || absl::IsInternal(status);
  if (!transport || MessageOf(status).starts_with("etcdserver: ")) return {status.code(), status.message()};
  if (local.stopped()) return errors::Stopped();
  warning_.Log(DescribeError(status));
  return client::OutcomeOf(status) == client::Outcome::kNotApplied ? errors::NoLeader()
                                                                   : errors::TimeoutConnectionLost();
}

absl::Status Forwarder::Authorize(const Principal& sender,
                                  absl::FunctionRef<absl::StatusOr<bool>(const auth::Rights&)> allows) {
  CAIRN_RETURN_IF_ERROR(users.Confirm(sender.user));
  const std::shared_ptr<const auth::State> state = local.database().auth();
  CAIRN_ASSIGN_OR_RETURN(const auth::Rights rights, auth::Rights::Of(*state, sender));
  if (rights.unrestricted()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const bool allowed, allows(rights));
  return allowed ? absl::OkStatus() : auth::PermissionDenied();
}

absl::StatusOr<bool> Forwarder::AllowsLease(const auth::Rights& rights, auth::Access access,
                                            LeaseId id) const {
  return rights.AllowsAll(access,
                          [&](std::string_view from) { return local.database().SeekLeasedKey(id, from); });
}

absl::Status Forwarder::CatchUp(absl::Time deadline) {
  const Revision applied = local.revision();
  CAIRN_ASSIGN_OR_RETURN(const Revision current, source.CurrentRevision());
  if (current < applied) return errors::FollowConflict();  // cairn has taken over, or etcd was restored.
  if (current > applied) CAIRN_RETURN_IF_ERROR(local.CheckWritable());
  CAIRN_RETURN_IF_ERROR(local.AwaitRevision(current, deadline));
  return local.phase() == FollowPhase::kLoading ? errors::LoadingFromEtcd() : absl::OkStatus();
}

}  // namespace cairn::kv::etcd::takeover
