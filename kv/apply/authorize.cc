#include "kv/apply/authorize.h"

#include "etcd/rpc.pb.h"
#include "kv/apply/request.h"
#include "kv/auth/errors.h"
#include "kv/auth/rights.h"
#include "kv/store/attached_keys.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Kinds that members propose for themselves. Renewals are batched across users, so the API authorises them.
bool NeedsNoUser(CommandKind kind) {
  switch (kind) {
    case CommandKind::kAsUser:
    case CommandKind::kLogin:
    case CommandKind::kPublishMember:
    case CommandKind::kLeaseRenew:
    case CommandKind::kLeaseExpire:
    case CommandKind::kFollowState:
    case CommandKind::kSourceChanges:
    case CommandKind::kSourcePart:
    case CommandKind::kSourceLeases:
    case CommandKind::kSourceAuth:
    case CommandKind::kReportDisk:
    case CommandKind::kReportDigest:
    case CommandKind::kReportCorruptionState:
      return true;
    default:
      return false;
  }
}

}  // namespace

bool AllowsCommand(const auth::Rights& rights, const Command& command, std::vector<LeaseId>& leases) {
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
    case CommandKind::kLeaseGrant:
    case CommandKind::kSessionOpen:
    case CommandKind::kSessionClose:
    case CommandKind::kSessionRenew:
    case CommandKind::kInSession:  // The inner command is authorised separately.
      return true;
    default:
      return false;
  }
}

absl::StatusOr<Rejection> Authorize(ApplyContext& context, const Command& command) {
  if (NeedsNoUser(command.kind) || Sabotaged("auth-not-checked-at-apply")) return Rejection{};
  Writer& writer = context.writer;
  const absl::StatusOr<auth::Rights> rights = auth::Rights::Of(writer.auth(), context.principal);
  if (!rights.ok() || rights->unrestricted()) return Rejection{rights.status()};
  std::vector<LeaseId> leases;
  if (!AllowsCommand(*rights, command, leases)) return Rejection{auth::PermissionDenied()};
  std::ranges::sort(leases);
  leases.erase(std::unique(leases.begin(), leases.end()), leases.end());
  CAIRN_RETURN_IF_ERROR(writer.CommitPendingAttachments(leases));
  for (const LeaseId lease : leases) {
    const auto seek = [&](std::string_view from) {
      return FirstAttachedKey(writer.view().kv(), lease, from);
    };
    CAIRN_ASSIGN_OR_RETURN(const bool allowed, rights->AllowsAll(auth::Access::kWrite, seek));
    if (!allowed) return Rejection{auth::PermissionDenied()};
  }
  return Rejection{};
}

}  // namespace cairn::kv
