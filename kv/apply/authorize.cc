#include "kv/apply/authorize.h"

#include "etcd/rpc.pb.h"
#include "kv/apply/command_table.h"
#include "kv/auth/errors.h"
#include "kv/auth/rights.h"
#include "kv/store/attached_keys.h"
#include "raft/base/status.h"

namespace cairn::kv {

bool AllowsCommand(const auth::Rights& rights, const Command& command, std::vector<LeaseId>& leases) {
  if (const auto sender = RulesOf(command.kind).sender; sender != CommandRules::Sender::kPermitted)
    return sender == CommandRules::Sender::kAnyUser;
  switch (command.kind) {
    case CommandKind::kPut: {
      const std::optional<PutFields> put = DecodePut(command.body);
      if (put && put->lease != LeaseId{0}) leases.push_back(put->lease);
      return put && rights.AllowsPut(put->key, put->prev_kv);
    }
    case CommandKind::kDeleteRange: {
      const auto deletion = ParseBody<etcdserverpb::DeleteRangeRequest>(command.body);
      return deletion && rights.Allows(*deletion);
    }
    case CommandKind::kTxn: {
      const auto txn = ParseBody<etcdserverpb::TxnRequest>(command.body);
      return txn && rights.Allows(*txn, leases);
    }
    case CommandKind::kLeaseRevoke: {
      const auto revoke = ParseBody<etcdserverpb::LeaseRevokeRequest>(command.body);
      if (revoke) leases.emplace_back(revoke->id());
      return revoke.has_value();
    }
    default:
      return false;
  }
}

// Checks a command against the permissions at its place in the log, so that a write which is ordered after
// the loss of a permission fails on every member. A transaction needs the rights for both branches. As in
// etcd, revoking a lease or attaching a key to it needs write access to all of the lease's keys; otherwise a
// user could delete another's keys through their lease. A denial is a Rejection, and an error means that the
// store has failed.
absl::StatusOr<Rejection> Authorize(ApplyContext& context, const Command& command) {
  if (RulesOf(command.kind).sender == CommandRules::Sender::kMember) return Rejection{};
  Writer& writer = context.writer;
  const absl::StatusOr<auth::Rights> rights = auth::Rights::Of(writer.auth(), context.principal);
  if (!rights.ok() || rights->unrestricted()) return Rejection{rights.status()};
  std::vector<LeaseId> leases;
  if (!AllowsCommand(*rights, command, leases)) return Rejection{auth::PermissionDenied()};
  std::ranges::sort(leases);
  leases.erase(std::unique(leases.begin(), leases.end()), leases.end());
  CAIRN_RETURN_IF_ERROR(writer.CommitPendingAttachments(leases));
  for (const LeaseId lease : leases) {
    const auto seek = [&](std::string_view from) { return SeekAttachedKey(writer.view().kv(), lease, from); };
    CAIRN_ASSIGN_OR_RETURN(const bool allowed, rights->AllowsAll(auth::Access::kWrite, seek));
    if (!allowed) return Rejection{auth::PermissionDenied()};
  }
  return Rejection{};
}

}  // namespace cairn::kv
