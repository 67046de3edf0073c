#include "kv/etcd/takeover/forwarding_group.h"

#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/authorize.h"
#include "kv/apply/command_table.h"
#include "kv/etcd/takeover/source_leases.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"

namespace cairn::kv::etcd::takeover {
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

Forwarded SendCommand(Source& source, const Command& command) {
  switch (command.kind) {
    case CommandKind::kPut:
      return WriteEncoded(source, &pb::KV::Stub::Put, command.body);
    case CommandKind::kDeleteRange:
      return WriteEncoded(source, &pb::KV::Stub::DeleteRange, command.body);
    case CommandKind::kTxn:
      return WriteEncoded(source, &pb::KV::Stub::Txn, command.body);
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
              done = std::move(done)](absl::Time deadline) mutable {
    Forwarded result = renews ? Renew(request.command.body, deadline) : Write(request, deadline);
    if (!result.ok() || *result != nullptr) return done(std::move(result));
    CAIRN_ASSERT(HasTakenOver(local_.state().phase) || HasTakenOver(local_.phase()),
                 "a write would bypass etcd");
    group_.Propose(std::move(command), std::move(done));
  };
  forwarder_.Run(renews ? Forwarder::Pool::kRenewals : Forwarder::Pool::kWrites, std::move(job));
}

Forwarded ForwardingGroup::Write(const UserCommand& request, absl::Time deadline) {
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
    return SendCommand(forwarder_.source, WithoutClockReading(request.command));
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
Forwarded ForwardingGroup::Renew(std::string_view body, absl::Time deadline) {
  CAIRN_ASSIGN_OR_RETURN(const auto request, ParseRequest<v1::RenewLeases>(body));
  return forwarder_.Send(Forwarder::Hold::kNever, deadline, [&]() -> Forwarded {
    CAIRN_ASSIGN_OR_RETURN(
        const std::vector<std::int64_t> ttls,
        RenewAtSource(forwarder_.source, {request.ids().begin(), request.ids().end()}, deadline));
    CAIRN_RETURN_IF_ERROR(local_.Propose(CommandKind::kLeaseRenew, body));
    if (HasTakenOver(local_.phase())) return nullptr;  // etcd's response may be outdated.
    v1::LeasesRenewed renewed;
    renewed.mutable_ttls()->Add(ttls.begin(), ttls.end());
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
  forwarder_.Run(Forwarder::Pool::kReads, [this](absl::Time deadline) { ConfirmReads(deadline); });
}

void ForwardingGroup::ConfirmReads(absl::Time deadline) {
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
