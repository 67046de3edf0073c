#include "kv/etcd/swap/replay.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>

#include "cairn/auth_state.pb.h"
#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/auth/errors.h"
#include "kv/auth/password.h"
#include "kv/etcd/format/etcd_wal.h"
#include "kv/model/errors.h"
#include "kv/model/user_command.h"
#include "kv/model/wire.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
namespace {

using v1::AuthChange;
using RequestKind = EtcdRequest::Kind;

constexpr char kLetEtcdApply[] = "go back to etcd, write any key, and stop its members with SIGTERM";

// The errors that etcd's applier gives in the same state. Any other comes from a rule or limit of cairn.
bool EtcdRejectsToo(const absl::Status& rejection) {
  constexpr std::array kErrors = {
      errors::KeyNotFound,   errors::Compacted,        errors::FutureRevision,   errors::LeaseNotFound,
      errors::LeaseExists,   errors::LeaseTtlTooLarge, errors::NoSpace,          errors::Corrupt,
      auth::UserEmpty,       auth::RoleEmpty,          auth::PermissionNotGiven, auth::InvalidManagement,
      auth::RootUserMissing, auth::RootRoleMissing,    auth::UserExists,         auth::UserNotFound,
      auth::RoleExists,      auth::RoleNotFound,       auth::RoleNotGranted,     auth::PermissionNotGranted};
  return std::ranges::any_of(kErrors, [&](auto error) { return error() == rejection; });
}

// Nobody reads the response, which may be large. Of a range only the revision matters, and some releases
// accept sort options that cairn rejects.
void ReduceResponse(etcdserverpb::TxnRequest& txn) {  // NOLINT(misc-no-recursion): the parser bounds it.
  for (auto* const branch : {txn.mutable_success(), txn.mutable_failure()}) {
    for (etcdserverpb::RequestOp& operation : *branch) {
      if (operation.has_request_txn()) ReduceResponse(*operation.mutable_request_txn());
      if (operation.has_request_put()) operation.mutable_request_put()->clear_prev_kv();
      if (operation.has_request_delete_range()) operation.mutable_request_delete_range()->clear_prev_kv();
      if (!operation.has_request_range()) continue;
      etcdserverpb::RangeRequest range;
      range.set_key(operation.request_range().key());
      range.set_revision(operation.request_range().revision());
      range.set_count_only(true);
      *operation.mutable_request_range() = std::move(range);
    }
  }
}

std::string DeletionWithoutPrevious(std::string_view request) {
  const LowFields fields(request);
  etcdserverpb::DeleteRangeRequest deletion;
  deletion.set_key(std::string(fields.bytes[1]));
  deletion.set_range_end(std::string(fields.bytes[2]));
  return deletion.SerializeAsString();
}

int RaisedAlarmTypes(const Alarms& alarms) {
  return (alarms.Has(AlarmType::kNoSpace) ? 1 : 0) + (alarms.Has(AlarmType::kCorrupt) ? 1 : 0);
}

// etcd 3.4 logs the password itself, and its bcrypt ignores all but 72 bytes.
absl::StatusOr<std::string> LoggedPasswordHash(std::string_view password, std::string_view base64_hash,
                                               int cost) {
  if (base64_hash.empty()) {
    auto hash = auth::HashPassword(std::string(password.substr(0, 72)), cost);
    return absl::IsInvalidArgument(hash.status()) ? std::string(auth::kLockedPassword) : hash;
  }
  std::string hash;
  if (!absl::Base64Unescape(std::string(base64_hash), &hash)) return std::string(auth::kLockedPassword);
  return hash;
}

absl::StatusOr<AuthChange::Kind> AuthChangeKindOf(RequestKind kind) {
  const std::map<RequestKind, AuthChange::Kind> kinds = {
      {RequestKind::kAuthEnable, AuthChange::ENABLE},
      {RequestKind::kAuthDisable, AuthChange::DISABLE},
      {RequestKind::kUserAdd, AuthChange::ADD_USER},
      {RequestKind::kUserDelete, AuthChange::DELETE_USER},
      {RequestKind::kUserChangePassword, AuthChange::CHANGE_PASSWORD},
      {RequestKind::kUserGrantRole, AuthChange::GRANT_ROLE},
      {RequestKind::kUserRevokeRole, AuthChange::REVOKE_ROLE},
      {RequestKind::kRoleAdd, AuthChange::ADD_ROLE},
      {RequestKind::kRoleDelete, AuthChange::DELETE_ROLE},
      {RequestKind::kRoleGrantPermission, AuthChange::GRANT_PERMISSION},
      {RequestKind::kRoleRevokePermission, AuthChange::REVOKE_PERMISSION}};
  if (const auto found = kinds.find(kind); found != kinds.end()) return found->second;
  return absl::FailedPreconditionError(
      fmt::format("request type {} is unknown; {}", static_cast<int>(kind), kLetEtcdApply));
}

absl::StatusOr<AuthChange> AuthChangeOf(const EtcdRequest& request, int bcrypt_cost) {
  CAIRN_ASSIGN_OR_RETURN(const AuthChange::Kind kind, AuthChangeKindOf(request.kind));
  const auto fields = LowFields(request.body).bytes;
  AuthChange change;
  change.set_kind(kind);
  *(request.kind >= RequestKind::kRoleAdd ? change.mutable_role() : change.mutable_user()) = fields[1];
  const bool adds_password = kind == AuthChange::ADD_USER && LowFields(fields[3]).numbers[1] == 0;
  if (adds_password || kind == AuthChange::CHANGE_PASSWORD) {
    CAIRN_ASSIGN_OR_RETURN(*change.mutable_password_hash(),
                           LoggedPasswordHash(fields[2], fields[adds_password ? 4 : 3], bcrypt_cost));
  } else if (kind == AuthChange::GRANT_ROLE || kind == AuthChange::REVOKE_ROLE) {
    change.set_role(std::string(fields[2]));
  } else if (kind == AuthChange::GRANT_PERMISSION) {
    if (!change.mutable_permission()->ParseFromString(std::string(fields[2])))
      return absl::DataLossError("the permission is malformed");
  } else if (kind == AuthChange::REVOKE_PERMISSION) {
    change.mutable_permission()->set_key(std::string(fields[2]));
    change.mutable_permission()->set_range_end(std::string(fields[3]));
  }
  return change;
}

// etcd raises a TTL to its minimum only when it applies the grant.
std::string GrantWithMinimumTtl(std::string_view request, std::chrono::milliseconds election_timeout) {
  // etcd's default timeout gives 2 s. cairn's is shorter.
  const std::int64_t minimum =
      std::max<std::int64_t>(std::chrono::ceil<std::chrono::seconds>(election_timeout * 3 / 2).count(), 2);
  const LowFields fields(request);
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_ttl(std::max<std::int64_t>(static_cast<std::int64_t>(fields.numbers[1]), minimum));
  grant.set_id(static_cast<std::int64_t>(fields.numbers[2]));
  return grant.SerializeAsString();
}

// The checkpoint in the database is outdated. With its full TTL the lease cannot end early.
std::string RenewalOfCheckpoints(std::string_view request) {
  v1::RenewLeases renewal;
  for (wire::Reader checkpoints(request); checkpoints.Next();)
    renewal.add_ids(static_cast<std::int64_t>(LowFields(checkpoints.bytes()).numbers[1]));
  return renewal.SerializeAsString();
}

std::string EncodedAlarm(etcdserverpb::AlarmRequest::AlarmAction action, std::uint64_t member,
                         etcdserverpb::AlarmType type) {
  etcdserverpb::AlarmRequest request;
  request.set_action(action);
  request.set_memberid(member);
  request.set_alarm(type);
  return request.SerializeAsString();
}

}  // namespace

absl::Status Replay::RaiseAlarm(std::string_view row) {
  etcdserverpb::AlarmMember alarm;
  if (!alarm.ParseFromString(std::string(row)))
    return absl::DataLossError("an alarm in etcd's database is malformed");
  return RunAsRoot(CommandKind::kAlarm,
                   EncodedAlarm(etcdserverpb::AlarmRequest::ACTIVATE, alarm.memberid(), alarm.alarm()));
}

absl::Status Replay::Apply(std::string_view entry) {
  CAIRN_ASSIGN_OR_RETURN(const EtcdRequest request, EtcdRequest::Decode(entry));
  CAIRN_ASSIGN_OR_RETURN(const bool permitted, EtcdPermits(request, options_.rules, database_));
  if (!permitted) return CheckDenial(request);
  rejection_ = absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(Execute(request));
  const bool denied =
      !rejection_.ok() && (rejection_ == errors::NoSpace() || rejection_ == errors::Corrupt());
  return denied ? CheckDenial(request) : absl::OkStatus();
}

// For a request that a permission or an alarm forbids.
absl::Status Replay::CheckDenial(const EtcdRequest& request) {
  const std::shared_ptr<const Alarms> alarms = database_.alarms();
  if (!options_.alarms_replace_checks || RaisedAlarmTypes(*alarms) == 0) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const bool certain, EachAlarmRejects(request, options_.rules, *alarms));
  if (certain && !alarm_lifted_) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "etcd skips some checks while an alarm is raised, so it may have applied this forbidden request; {}",
      kLetEtcdApply));
}

absl::Status Replay::ChangeAlarm(std::string_view body) {
  const int before = RaisedAlarmTypes(*database_.alarms());
  CAIRN_RETURN_IF_ERROR(RunAsRoot(CommandKind::kAlarm, body));
  if (RaisedAlarmTypes(*database_.alarms()) != before) alarm_lifted_ = before == 2;
  return absl::OkStatus();
}

absl::Status Replay::Execute(const EtcdRequest& request) {
  switch (request.kind) {
    case RequestKind::kNoEffect:
    case RequestKind::kV2:
    case RequestKind::kMemberAttributes:
      return absl::OkStatus();
    case RequestKind::kPut:
      return RunAsRoot(CommandKind::kPut, request.body);
    case RequestKind::kDeleteRange:
      return RunAsRoot(CommandKind::kDeleteRange, DeletionWithoutPrevious(request.body));
    case RequestKind::kTxn:
      return RunTxn(request.body);
    case RequestKind::kCompact:
      return RunAsRoot(CommandKind::kCompact, request.body);
    case RequestKind::kAlarm:
      return ChangeAlarm(request.body);
    case RequestKind::kLeaseRevoke:
      return RunAsRoot(CommandKind::kLeaseRevoke, request.body);
    case RequestKind::kLeaseGrant:
      return RunAsRoot(CommandKind::kLeaseGrant,
                       GrantWithMinimumTtl(request.body, options_.election_timeout));
    case RequestKind::kLeaseCheckpoint:
      return RunAsRoot(CommandKind::kLeaseRenew, RenewalOfCheckpoints(request.body));
    default:
      return ChangeAuth(request);
  }
}

absl::Status Replay::ChangeAuth(const EtcdRequest& request) {
  CAIRN_ASSIGN_OR_RETURN(const AuthChange change, AuthChangeOf(request, options_.bcrypt_cost));
  if (database_.cluster_version() < kClusterVersionWithAuth) {
    v1::RaiseClusterVersion raise;
    raise.set_version(kClusterVersionWithAuth);
    CAIRN_RETURN_IF_ERROR(RunAsRoot(CommandKind::kRaiseClusterVersion, raise.SerializeAsString()));
  }
  const std::uint64_t before = database_.auth()->revision;
  CAIRN_RETURN_IF_ERROR(RunAsRoot(CommandKind::kAuthChange, change.SerializeAsString()));
  options_.rules.auth_revision += database_.auth()->revision - before;
  return absl::OkStatus();
}

// EtcdPermits() has applied etcd's rule for NOSPACE. cairn's is stricter, so that alarm is disarmed
// meanwhile.
absl::Status Replay::RunTxn(std::string_view body) {
  etcdserverpb::TxnRequest txn;
  if (!txn.ParseFromString(std::string(body))) return absl::DataLossError("the request is malformed");
  ReduceResponse(txn);
  const auto raised = database_.alarms()->raised;
  const auto change_alarms = [&](etcdserverpb::AlarmRequest::AlarmAction action) -> absl::Status {
    for (const auto& alarm : raised) {
      if (alarm.type != AlarmType::kNoSpace) continue;
      CAIRN_RETURN_IF_ERROR(
          RunAsRoot(CommandKind::kAlarm, EncodedAlarm(action, alarm.member, etcdserverpb::NOSPACE)));
    }
    return absl::OkStatus();
  };
  CAIRN_RETURN_IF_ERROR(change_alarms(etcdserverpb::AlarmRequest::DEACTIVATE));
  CAIRN_RETURN_IF_ERROR(RunAsRoot(CommandKind::kTxn, txn.SerializeAsString()));
  absl::Status rejection = rejection_;
  if (options_.peers_skip_ranges && absl::IsOutOfRange(rejection))
    CAIRN_RETURN_IF_ERROR(CheckPeersRejectedToo(std::move(txn)));
  CAIRN_RETURN_IF_ERROR(change_alarms(etcdserverpb::AlarmRequest::ACTIVATE));
  CAIRN_ASSERT(database_.alarms()->raised == raised, "a transaction changed the alarms");
  rejection_ = std::move(rejection);
  return absl::OkStatus();
}

absl::Status Replay::CheckPeersRejectedToo(etcdserverpb::TxnRequest txn) {
  for (auto* const branch : {txn.mutable_success(), txn.mutable_failure()}) {
    for (etcdserverpb::RequestOp& operation : *branch) {
      if (operation.has_request_range()) operation.mutable_request_range()->clear_revision();
    }
  }
  const Revision before = database_.reader().current_revision();
  CAIRN_RETURN_IF_ERROR(RunAsRoot(CommandKind::kTxn, txn.SerializeAsString()));
  if (database_.reader().current_revision() == before) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("this transaction reads a revision that does not exist, so one of etcd's members rejected "
                  "it and the others applied it; {}",
                  kLetEtcdApply));
}

absl::Status Replay::RunAsRoot(CommandKind kind, std::string_view body) {
  Payload command = EncodeCommand(kind, body);
  if (database_.auth()->enabled) command = EncodeAsUser({.user = std::string(auth::kRoot)}, command.bytes());
  const raft::SnapshotMeta state = database_.state_machine().recovered();
  raft::ApplyItem item;
  item.entry = {.id = {.term = state.last.term, .index = Next(state.last.index)},
                .kind = raft::EntryKind::kCommand,
                .time = state.time,
                .proposal = {},
                .payload = std::move(command)};
  item.done = [this](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
    rejection_ =
        result.ok() ? std::move(static_cast<KvResult&>(**result).status) : std::move(result).status();
  };
  const Revision before = database_.reader().current_revision();
  CAIRN_RETURN_IF_ERROR(database_.state_machine().Apply(std::span(&item, 1)));
  CAIRN_ASSERT(item.done == nullptr, "command {} has no result", static_cast<int>(kind));
  if (!rejection_.ok() && !EtcdRejectsToo(rejection_)) {
    return absl::FailedPreconditionError(fmt::format("etcd accepts this request, but cairn does not ({}); {}",
                                                     MessageOf(rejection_), kLetEtcdApply));
  }
  const Revision after = database_.reader().current_revision();
  CAIRN_ASSERT(after <= (rejection_.ok() ? Next(before) : before), "revision {} after {}", after.value(),
               before.value());
  return absl::OkStatus();
}

}  // namespace cairn::kv::etcd::swap
