#include "kv/feature/etcd/takeover/forwarder.h"

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/authorize.h"
#include "kv/apply/command_table.h"
#include "kv/auth/errors.h"
#include "kv/client/failure.h"
#include "kv/feature/etcd/takeover/lease_mirror.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "raft/base/assert.h"

namespace cairn::kv::etcd::takeover {
namespace {

constexpr absl::Duration kForwardTimeout =
    absl::Seconds(7);  // etcd's own, with its default election timeout.

// Whether the fence, or stopping etcd after the cut-over, can have caused the error.
bool MayComeFromCutover(const absl::Status& status) {
  return client::OutcomeOf(status) == client::Outcome::kNotApplied && !raft::RaftErrorOf(status) &&
         (IsError(status, client::ServerError::kCorrupt) || absl::IsAborted(status) ||
          absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status));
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
  const MonotonicTime deadline = MonotonicNow() + kForwardTimeout;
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

Forwarded Forwarder::Send(Hold hold, MonotonicTime deadline, absl::FunctionRef<Forwarded()> send) {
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
  if (IsError(status, client::ServerError::kNoSpace))
    warning_.Log(DescribeError(status));  // No alarm here shows it.
  const bool transport = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
                         absl::IsCancelled(status) || absl::IsInternal(status);
  if (!transport || IsFromMember(client::ErrorOf(status))) return {status.code(), status.message()};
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

absl::Status Forwarder::CatchUp(MonotonicTime deadline) {
  const Revision applied = local.revision();
  CAIRN_ASSIGN_OR_RETURN(const Revision current, source.CurrentRevision());
  if (current < applied) return errors::FollowConflict();  // cairn has taken over, or etcd was restored.
  if (current > applied) CAIRN_RETURN_IF_ERROR(local.CheckWritable());
  CAIRN_RETURN_IF_ERROR(local.AwaitRevision(current, deadline));
  return local.phase() == FollowPhase::kLoading ? errors::LoadingFromEtcd() : absl::OkStatus();
}

namespace {

std::optional<UserCommand> DecodeWithSender(std::string_view payload) {
  const absl::StatusOr<Command> command = DecodeCommand(payload);
  if (!command.ok()) return std::nullopt;
  return command->kind == CommandKind::kAsUser ? DecodeAsUser(command->body)
                                               : UserCommand{.principal = {}, .command = *command};
}

bool IsForwarded(CommandKind kind) {
  const CommandRules::Following rule = RulesOf(kind).following;
  return rule == CommandRules::Following::kToEtcd || rule == CommandRules::Following::kToBoth;
}

bool HasPut(const pb::PutResponse& /*response*/) { return true; }

bool HasPut(const pb::TxnResponse& response) {
  return std::ranges::any_of(response.responses(), [](const pb::ResponseOp& each) {
    return each.has_response_put() || (each.has_response_txn() && HasPut(each.response_txn()));
  });
}

// As WriteEncoded(), for a request that may put keys.
template <class Request, class Response>
Forwarded WriteKeys(Forwarder& forwarder, Source::Method<pb::KV::Stub, Request, Response> method,
                    std::string_view bytes) {
  CAIRN_ASSIGN_OR_RETURN(const Request request, ParseRequest<Request>(bytes));
  WriteOrigins& origins = forwarder.local.origins();
  const Revision begun = origins.BeginWrite();
  absl::StatusOr<Response> response = forwarder.source.Write(method, request);
  if (client::OutcomeOf(response.status()) == client::Outcome::kUnknown) {
    origins.EndWriteWithoutOutcome(begun, std::chrono::steady_clock::now());
  } else if (response.ok() && HasPut(*response)) {
    origins.EndWrite(begun, Revision{response->header().revision()});
  } else {
    origins.EndWrite(begun, std::nullopt);
  }
  return ResultFrom(std::move(response));
}

Forwarded SendCommand(Forwarder& forwarder, const Command& command) {
  Source& source = forwarder.source;
  switch (command.kind) {
    case CommandKind::kPut:
      return WriteKeys(forwarder, &pb::KV::Stub::Put, command.body);
    case CommandKind::kDeleteRange:
      return WriteEncoded(source, &pb::KV::Stub::DeleteRange, command.body);
    case CommandKind::kTxn:
      return WriteKeys(forwarder, &pb::KV::Stub::Txn, command.body);
    case CommandKind::kCompact: {
      CAIRN_ASSIGN_OR_RETURN(auto request, ParseRequest<pb::CompactionRequest>(command.body));
      request.set_physical(false);  // A physical compaction waits for the member that the client has asked.
      return ResultFrom(source.Write(&pb::KV::Stub::Compact, request));
    }
    case CommandKind::kLeaseGrant:
      return WriteEncoded(source, &pb::Lease::Stub::LeaseGrant, command.body);
    default:
      CAIRN_ASSERT(command.kind == CommandKind::kLeaseRevoke, "kind {}", static_cast<int>(command.kind));
      return WriteEncoded(source, &pb::Lease::Stub::LeaseRevoke, command.body);
  }
}

}  // namespace

void ForwardingGroup::Propose(Payload command, raft::ProposeDone done) {
  if (HasTakenOver(local_.phase())) return group_.Propose(std::move(command), std::move(done));
  std::optional<UserCommand> request = DecodeWithSender(command.bytes());
  if (!request || !IsForwarded(request->command.kind))
    return group_.Propose(std::move(command), std::move(done));
  // Without a leader nothing is copied from etcd, so the write could not be acknowledged.
  if (!group_.has_leader()) return done(raft::MakeRaftError(raft::RaftError::kNoLeader, "no leader"));
  const bool renews = request->command.kind == CommandKind::kLeaseRenew;
  // `request` points into the shared bytes of `command`.
  auto job = [this, renews, command, request = *std::move(request),
              done = std::move(done)](MonotonicTime deadline) mutable {
    Forwarded result = renews ? Renew(request.command.body, deadline) : Write(request, deadline);
    if (!result.ok() || *result != nullptr) return done(std::move(result));
    CAIRN_ASSERT(HasTakenOver(local_.state().phase) || HasTakenOver(local_.phase()),
                 "a write would bypass etcd");
    group_.Propose(std::move(command), std::move(done));
  };
  forwarder_.Run(renews ? Forwarder::Pool::kRenewals : Forwarder::Pool::kWrites, std::move(job));
}

Forwarded ForwardingGroup::Write(const UserCommand& request, MonotonicTime deadline) {
  const auto allows = [&](const auth::Rights& rights) -> absl::StatusOr<bool> {
    std::vector<LeaseId> leases;
    if (!AllowsCommand(rights, request.command, leases)) return false;
    if (!leases.empty()) CAIRN_RETURN_IF_ERROR(forwarder_.CatchUp(deadline));
    for (const LeaseId lease : leases) {
      CAIRN_ASSIGN_OR_RETURN(const bool allowed, forwarder_.AllowsLease(rights, auth::Access::kWrite, lease));
      if (!allowed) return false;
    }
    return true;
  };
  const bool compacts = request.command.kind == CommandKind::kCompact;
  Forwarded result = forwarder_.Send(Forwarder::Hold::kWhileFenced, deadline, [&]() -> Forwarded {
    if (!compacts) CAIRN_RETURN_IF_ERROR(local_.CheckWritable());
    CAIRN_RETURN_IF_ERROR(forwarder_.Authorize(request.principal, allows));
    if (compacts) CAIRN_RETURN_IF_ERROR(forwarder_.CatchUp(deadline));  // Or it could force a new load.
    return SendCommand(forwarder_, WithoutClockReading(request.command));
  });
  if (!result.ok() || *result == nullptr) return result;
  // As with any member, the client's next read or watch here sees its write.
  CAIRN_RETURN_IF_ERROR(local_.AwaitRevision((*result)->revision, deadline));
  if (compacts &&
      !local_.Compact(Revision{ParseRequest<pb::CompactionRequest>(request.command.body)->revision()}).ok())
    return errors::Timeout();
  return result;
}

// The fence does not stop renewals, so each is also replicated here. If that entry precedes the cut-over's,
// so did the renewal at etcd, and the cut-over copies its effect.
Forwarded ForwardingGroup::Renew(std::string_view body, MonotonicTime deadline) {
  CAIRN_ASSIGN_OR_RETURN(const auto request, ParseRequest<v1::RenewLeases>(body));
  return forwarder_.Send(Forwarder::Hold::kNever, deadline, [&]() -> Forwarded {
    CAIRN_ASSIGN_OR_RETURN(
        const std::vector<std::int64_t> ttls,
        RenewAtSource(forwarder_.source, {request.ids().begin(), request.ids().end()}, deadline));
    const MonotonicTime responded = MonotonicNow();
    CAIRN_RETURN_IF_ERROR(local_.Propose(CommandKind::kLeaseRenew, body));
    if (HasTakenOver(local_.phase())) return nullptr;  // etcd's response may be outdated.
    v1::LeasesRenewed renewed;
    renewed.mutable_ttls()->Add(ttls.begin(), ttls.end());
    renewed.set_age_ms(static_cast<std::uint64_t>(absl::ToInt64Milliseconds(MonotonicNow() - responded)));
    return std::make_unique<KvResult>(api::ResultOf(renewed, local_.revision()));
  });
}

void ForwardingGroup::ReadBarrier(raft::ReadDone done) {
  if (HasTakenOver(local_.phase())) return group_.ReadBarrier(std::move(done));
  {
    const absl::MutexLock lock(&mu_);
    reads_.push_back(std::move(done));
    if (reads_.size() > 1) return;
  }
  forwarder_.Run(Forwarder::Pool::kReads, [this](MonotonicTime deadline) { ConfirmReads(deadline); });
}

void ForwardingGroup::ConfirmReads(MonotonicTime deadline) {
  std::vector<raft::ReadDone> reads;
  {
    const absl::MutexLock lock(&mu_);
    reads.swap(reads_);
  }
  // A fenced etcd still serves reads. Only Raft can tell this member that the others have taken over.
  absl::Status status = local_.stopped() ? errors::Stopped() : local_.Barrier();
  if (status.ok()) {
    const auto catch_up = [&]() -> Forwarded {
      CAIRN_RETURN_IF_ERROR(forwarder_.CatchUp(deadline));
      CAIRN_RETURN_IF_ERROR(forwarder_.users.SyncIfCheap());
      return nullptr;
    };
    status = forwarder_.Send(Forwarder::Hold::kNever, deadline, catch_up).status();
  }
  for (raft::ReadDone& read : reads) read(status);
}

}  // namespace cairn::kv::etcd::takeover
