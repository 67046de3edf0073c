#include "kv/feature/etcd/swap/replay.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <vector>

#include "cairn/auth_state.pb.h"
#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/auth/errors.h"
#include "kv/auth/password.h"
#include "kv/auth/rights.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
namespace {

// NOLINTBEGIN(misc-no-recursion): protobuf's parser bounds the depth.
void RemoveUncheckedParts(etcdserverpb::TxnRequest& txn, TxnChecks checks) {
  const auto unchecked = [&](const etcdserverpb::RequestOp& operation) {
    return operation.request_case() == etcdserverpb::RequestOp::REQUEST_NOT_SET ||
           (operation.has_request_txn() && checks < TxnChecks::kNested);
  };
  for (auto* const branch : {txn.mutable_success(), txn.mutable_failure()}) {
    branch->erase(std::remove_if(branch->begin(), branch->end(), unchecked), branch->end());
    for (etcdserverpb::RequestOp& operation : *branch) {
      if (operation.has_request_txn()) RemoveUncheckedParts(*operation.mutable_request_txn(), checks);
      if (checks >= TxnChecks::kPutOptions || !operation.has_request_put()) continue;
      operation.mutable_request_put()->clear_lease();
      operation.mutable_request_put()->clear_prev_kv();
    }
  }
}

bool NeedsSpace(const etcdserverpb::TxnRequest& txn, TxnChecks checks) {
  const auto puts = [&](const etcdserverpb::RequestOp& operation) {
    return operation.has_request_put() || (checks >= TxnChecks::kNestedSpace && operation.has_request_txn() &&
                                           NeedsSpace(operation.request_txn(), checks));
  };
  return std::ranges::any_of(txn.success(), puts) || std::ranges::any_of(txn.failure(), puts);
}
// NOLINTEND(misc-no-recursion)

// The parts of a put, deletion or transaction that etcd checks.
absl::StatusOr<etcdserverpb::TxnRequest> CheckedOperations(const EtcdRequest& request, TxnChecks checks) {
  etcdserverpb::TxnRequest txn;
  google::protobuf::MessageLite* message = &txn;
  if (request.kind == walpb::PUT) message = txn.add_success()->mutable_request_put();
  if (request.kind == walpb::DELETE_RANGE) message = txn.add_success()->mutable_request_delete_range();
  if (!message->ParseFromString(std::string(request.body)))
    return absl::DataLossError("the request is malformed");
  if (request.kind == walpb::TXN) RemoveUncheckedParts(txn, checks);
  return txn;
}

// `rights` is null for a sender who may write nothing.
absl::StatusOr<bool> MayWriteLeasedKeys(const auth::Rights* rights, LeaseId lease, KvDatabase& database) {
  const auto seek = [&](std::string_view from) { return database.SeekLeasedKey(lease, from); };
  if (rights != nullptr) return rights->AllowsAll(auth::Access::kWrite, seek);
  for (std::string from;;) {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<std::string> next, seek(from));
    if (!next || *next == from) return !next;
    from = *next;
  }
}

absl::StatusOr<bool> MayRun(const auth::Rights* rights, const etcdserverpb::TxnRequest& txn,
                            KvDatabase& database) {
  if (rights == nullptr) return txn.ByteSizeLong() == 0;
  std::vector<LeaseId> leases;
  if (!rights->Allows(txn, leases)) return false;
  for (const LeaseId lease : leases) {
    CAIRN_ASSIGN_OR_RETURN(const bool allowed, MayWriteLeasedKeys(rights, lease, database));
    if (!allowed) return false;
  }
  return true;
}

absl::StatusOr<bool> ReleasePermits(const EtcdRequest& request, std::uint64_t auth_revision, TxnChecks checks,
                                    KvDatabase& database) {
  if (request.kind == walpb::TXN && database.alarms()->Has(AlarmType::kNoSpace)) {
    CAIRN_ASSIGN_OR_RETURN(const etcdserverpb::TxnRequest txn, CheckedOperations(request, checks));
    if (NeedsSpace(txn, checks)) return false;
  }
  const std::shared_ptr<const auth::State> auth = database.auth();
  if (!auth->enabled) return true;
  const auto rights = auth::Rights::Of(*auth, {.user = request.user});
  const bool is_root = rights.ok() && rights->unrestricted();
  const auth::Rights* const current =
      rights.ok() && request.auth_revision >= auth_revision ? &*rights : nullptr;
  if (request.kind >= walpb::AUTH_ENABLE && request.kind <= walpb::ROLE_REVOKE_PERMISSION) return is_root;
  if (request.kind == walpb::LEASE_REVOKE && !is_root) {
    CAIRN_ASSIGN_OR_RETURN(const auto revocation,
                           ParseLogged<etcdserverpb::LeaseRevokeRequest>(request.body));
    return MayWriteLeasedKeys(current, LeaseId{revocation.id()}, database);
  }
  if (request.kind < walpb::PUT || request.kind > walpb::TXN) return true;
  CAIRN_ASSIGN_OR_RETURN(const etcdserverpb::TxnRequest txn, CheckedOperations(request, checks));
  return MayRun(current, txn, database);
}

}  // namespace

// Decides whether etcd applied a logged request. Its log also holds the requests that it rejected when it
// applied them, and no entry records the outcome. Applying such a request would revive a write whose client
// was told that it failed, and skipping another would lose an acknowledged one. Releases differ in their
// checks, so the request is judged by the strictest and by the most lenient one that may have written the
// files. If they disagree, only the operator can tell.
absl::StatusOr<bool> EtcdPermits(const EtcdRequest& request, const AccessRules& rules, KvDatabase& database) {
  CAIRN_ASSIGN_OR_RETURN(const bool by_all,
                         ReleasePermits(request, rules.auth_revision, rules.checks.most, database));
  if (by_all) return true;
  CAIRN_ASSIGN_OR_RETURN(const bool by_some,
                         ReleasePermits(request, rules.auth_revision, rules.checks.least, database));
  if (!by_some) return false;
  return absl::FailedPreconditionError(
      "some etcd releases apply this transaction and later ones reject it, and the files do not name the "
      "release; "
      "start again with --previous-etcd-version=3.X.Y, the one that last ran here");
}

absl::StatusOr<bool> EachAlarmRejects(const EtcdRequest& request, const AccessRules& rules,
                                      const Alarms& alarms) {
  if (!alarms.Has(AlarmType::kNoSpace))
    return request.kind >= walpb::PUT && request.kind <= walpb::LEASE_REVOKE;
  if (request.kind != walpb::TXN) return request.kind == walpb::PUT || request.kind == walpb::LEASE_GRANT;
  CAIRN_ASSIGN_OR_RETURN(const etcdserverpb::TxnRequest txn, CheckedOperations(request, rules.checks.least));
  return NeedsSpace(txn, rules.checks.least);
}

namespace {

using v1::AuthChange;
namespace pb = ::etcdserverpb;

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
void ReduceResponse(pb::TxnRequest& txn) {  // NOLINT(misc-no-recursion): the parser bounds it.
  for (auto* const branch : {txn.mutable_success(), txn.mutable_failure()}) {
    for (pb::RequestOp& operation : *branch) {
      if (operation.has_request_txn()) ReduceResponse(*operation.mutable_request_txn());
      if (operation.has_request_put()) operation.mutable_request_put()->clear_prev_kv();
      if (operation.has_request_delete_range()) operation.mutable_request_delete_range()->clear_prev_kv();
      if (!operation.has_request_range()) continue;
      pb::RangeRequest range;
      range.set_key(operation.request_range().key());
      range.set_revision(operation.request_range().revision());
      range.set_count_only(true);
      *operation.mutable_request_range() = std::move(range);
    }
  }
}

int RaisedAlarmTypes(const Alarms& alarms) {
  return (alarms.Has(AlarmType::kNoSpace) ? 1 : 0) + (alarms.Has(AlarmType::kCorrupt) ? 1 : 0);
}

// etcd 3.4 logs the password itself, and its bcrypt ignores all but 72 bytes.
absl::StatusOr<std::string> LoggedPasswordHash(const auto& request, int cost) {
  if (request.hashedpassword().empty()) {
    auto hash = auth::HashPassword(request.password().substr(0, 72), cost);
    return absl::IsInvalidArgument(hash.status()) ? std::string(auth::kLockedPassword) : hash;
  }
  std::string hash;
  if (!absl::Base64Unescape(request.hashedpassword(), &hash)) return std::string(auth::kLockedPassword);
  return hash;
}

absl::StatusOr<AuthChange> AuthChangeOf(const EtcdRequest& request, int bcrypt_cost) {
  const std::map<walpb::RequestField, AuthChange::Kind> kinds = {
      {walpb::AUTH_ENABLE, AuthChange::ENABLE},
      {walpb::AUTH_DISABLE, AuthChange::DISABLE},
      {walpb::USER_ADD, AuthChange::ADD_USER},
      {walpb::USER_DELETE, AuthChange::DELETE_USER},
      {walpb::USER_CHANGE_PASSWORD, AuthChange::CHANGE_PASSWORD},
      {walpb::USER_GRANT_ROLE, AuthChange::GRANT_ROLE},
      {walpb::USER_REVOKE_ROLE, AuthChange::REVOKE_ROLE},
      {walpb::ROLE_ADD, AuthChange::ADD_ROLE},
      {walpb::ROLE_DELETE, AuthChange::DELETE_ROLE},
      {walpb::ROLE_GRANT_PERMISSION, AuthChange::GRANT_PERMISSION},
      {walpb::ROLE_REVOKE_PERMISSION, AuthChange::REVOKE_PERMISSION}};
  if (!kinds.contains(request.kind)) {
    return absl::FailedPreconditionError(
        fmt::format("request type {} is unknown; {}", static_cast<int>(request.kind), kLetEtcdApply));
  }
  AuthChange change;
  change.set_kind(kinds.at(request.kind));
  // All of these requests have the name of their user or role in the same field.
  CAIRN_ASSIGN_OR_RETURN(const auto subject, ParseLogged<pb::AuthUserDeleteRequest>(request.body));
  *(request.kind >= walpb::ROLE_ADD ? change.mutable_role() : change.mutable_user()) = subject.name();
  if (request.kind == walpb::USER_ADD) {
    CAIRN_ASSIGN_OR_RETURN(const auto body, ParseLogged<pb::AuthUserAddRequest>(request.body));
    if (body.options().no_password()) return change;
    CAIRN_ASSIGN_OR_RETURN(*change.mutable_password_hash(), LoggedPasswordHash(body, bcrypt_cost));
  } else if (request.kind == walpb::USER_CHANGE_PASSWORD) {
    CAIRN_ASSIGN_OR_RETURN(const auto body, ParseLogged<pb::AuthUserChangePasswordRequest>(request.body));
    CAIRN_ASSIGN_OR_RETURN(*change.mutable_password_hash(), LoggedPasswordHash(body, bcrypt_cost));
  } else if (request.kind == walpb::USER_GRANT_ROLE || request.kind == walpb::USER_REVOKE_ROLE) {
    CAIRN_ASSIGN_OR_RETURN(const auto body, ParseLogged<pb::AuthUserGrantRoleRequest>(request.body));
    change.set_role(body.role());
  } else if (request.kind == walpb::ROLE_GRANT_PERMISSION) {
    const auto body = ParseLogged<pb::AuthRoleGrantPermissionRequest>(request.body);
    if (!body.ok()) return absl::DataLossError("the permission is malformed");
    *change.mutable_permission() = body->perm();
  } else if (request.kind == walpb::ROLE_REVOKE_PERMISSION) {
    CAIRN_ASSIGN_OR_RETURN(const auto body, ParseLogged<pb::AuthRoleRevokePermissionRequest>(request.body));
    change.mutable_permission()->set_key(body.key());
    change.mutable_permission()->set_range_end(body.range_end());
  }
  return change;
}

std::string EncodedAlarm(pb::AlarmRequest::AlarmAction action, std::uint64_t member, pb::AlarmType type) {
  pb::AlarmRequest request;
  request.set_action(action);
  request.set_memberid(member);
  request.set_alarm(type);
  return request.SerializeAsString();
}

}  // namespace

absl::Status Replay::RaiseAlarm(std::string_view row) {
  pb::AlarmMember alarm;
  if (!alarm.ParseFromString(std::string(row)))
    return absl::DataLossError("an alarm in etcd's database is malformed");
  return RunAsRoot(CommandKind::kAlarm,
                   EncodedAlarm(pb::AlarmRequest::ACTIVATE, alarm.memberid(), alarm.alarm()));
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
    case walpb::NO_EFFECT:
    case walpb::V2:
    case walpb::MEMBER_ATTRIBUTES:
      return absl::OkStatus();
    case walpb::PUT:
      return RunAsRoot(CommandKind::kPut, request.body);
    case walpb::DELETE_RANGE: {
      CAIRN_ASSIGN_OR_RETURN(auto deletion, ParseLogged<pb::DeleteRangeRequest>(request.body));
      deletion.DiscardUnknownFields();
      deletion.clear_prev_kv();
      return RunAsRoot(CommandKind::kDeleteRange, deletion.SerializeAsString());
    }
    case walpb::TXN:
      return RunTxn(request.body);
    case walpb::COMPACT:
      return RunAsRoot(CommandKind::kCompact, request.body);
    case walpb::ALARM:
      return ChangeAlarm(request.body);
    case walpb::LEASE_REVOKE:
      return RunAsRoot(CommandKind::kLeaseRevoke, request.body);
    case walpb::LEASE_GRANT: {
      CAIRN_ASSIGN_OR_RETURN(auto grant, ParseLogged<pb::LeaseGrantRequest>(request.body));
      grant.DiscardUnknownFields();
      // etcd raises a TTL to its minimum only when it applies the grant. Its default timeout gives 2 s;
      // cairn's is shorter.
      const auto minimum = std::chrono::ceil<std::chrono::seconds>(options_.election_timeout * 3 / 2);
      grant.set_ttl(std::max<std::int64_t>({grant.ttl(), minimum.count(), 2}));
      return RunAsRoot(CommandKind::kLeaseGrant, grant.SerializeAsString());
    }
    case walpb::LEASE_CHECKPOINT: {
      // The checkpoint in the database is outdated. With its full TTL the lease cannot end early.
      CAIRN_ASSIGN_OR_RETURN(const auto body, ParseLogged<pb::LeaseCheckpointRequest>(request.body));
      v1::RenewLeases renewal;
      for (const pb::LeaseCheckpoint& checkpoint : body.checkpoints()) renewal.add_ids(checkpoint.id());
      return RunAsRoot(CommandKind::kLeaseRenew, renewal.SerializeAsString());
    }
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
  pb::TxnRequest txn;
  if (!txn.ParseFromString(std::string(body))) return absl::DataLossError("the request is malformed");
  ReduceResponse(txn);
  const auto raised = database_.alarms()->raised;
  const auto change_alarms = [&](pb::AlarmRequest::AlarmAction action) -> absl::Status {
    for (const auto& alarm : raised) {
      if (alarm.type != AlarmType::kNoSpace) continue;
      CAIRN_RETURN_IF_ERROR(RunAsRoot(CommandKind::kAlarm, EncodedAlarm(action, alarm.member, pb::NOSPACE)));
    }
    return absl::OkStatus();
  };
  CAIRN_RETURN_IF_ERROR(change_alarms(pb::AlarmRequest::DEACTIVATE));
  CAIRN_RETURN_IF_ERROR(RunAsRoot(CommandKind::kTxn, txn.SerializeAsString()));
  absl::Status rejection = rejection_;
  if (options_.peers_skip_ranges && absl::IsOutOfRange(rejection))
    CAIRN_RETURN_IF_ERROR(CheckPeersRejectedToo(std::move(txn)));
  CAIRN_RETURN_IF_ERROR(change_alarms(pb::AlarmRequest::ACTIVATE));
  CAIRN_ASSERT(database_.alarms()->raised == raised, "a transaction changed the alarms");
  rejection_ = std::move(rejection);
  return absl::OkStatus();
}

absl::Status Replay::CheckPeersRejectedToo(pb::TxnRequest txn) {
  for (auto* const branch : {txn.mutable_success(), txn.mutable_failure()}) {
    for (pb::RequestOp& operation : *branch) {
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

// Applies one request through cairn's state machine, as root, because EtcdPermits() has judged the sender. A
// rejection is the right outcome only if etcd rejects the request too. After any other, etcd has acknowledged
// a write that this store lacks, so the conversion stops.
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
