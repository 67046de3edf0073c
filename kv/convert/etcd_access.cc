#include "kv/convert/etcd_access.h"

#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/auth/rights.h"
#include "kv/migrate/etcd_wal.h"
#include "raft/base/status.h"

namespace cairn::node::convert {
namespace {

void RemoveUncheckedParts(google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>& operations,
                          bool checks_whole_txn) {
  const auto unchecked = [&](const etcdserverpb::RequestOp& operation) {
    return operation.request_case() == etcdserverpb::RequestOp::REQUEST_NOT_SET ||
           (operation.has_request_txn() && !checks_whole_txn);
  };
  operations.erase(std::remove_if(operations.begin(), operations.end(), unchecked), operations.end());
  for (etcdserverpb::RequestOp& operation : operations) {
    if (checks_whole_txn || !operation.has_request_put()) continue;
    operation.mutable_request_put()->clear_lease();
    operation.mutable_request_put()->clear_prev_kv();
  }
}

// The parts of a put, deletion or transaction that etcd checks.
absl::StatusOr<etcdserverpb::TxnRequest> CheckedOperations(const EtcdRequest& request,
                                                           const AccessRules& rules) {
  etcdserverpb::TxnRequest txn;
  google::protobuf::MessageLite* message = &txn;
  if (request.kind == EtcdRequest::Kind::kPut) message = txn.add_success()->mutable_request_put();
  if (request.kind == EtcdRequest::Kind::kDeleteRange)
    message = txn.add_success()->mutable_request_delete_range();
  if (!message->ParseFromString(std::string(request.body)))
    return absl::DataLossError("the request is malformed");
  if (request.kind == EtcdRequest::Kind::kTxn) {
    RemoveUncheckedParts(*txn.mutable_success(), rules.checks_whole_txn);
    RemoveUncheckedParts(*txn.mutable_failure(), rules.checks_whole_txn);
  }
  return txn;
}

// `rights` is null for a sender who may write nothing.
absl::StatusOr<bool> MayWriteLeasedKeys(const kv::auth::Rights* rights, kv::LeaseId lease,
                                        kv::KvDatabase& database) {
  const auto seek = [&](std::string_view from) { return database.FirstLeasedKey(lease, from); };
  if (rights != nullptr) return rights->AllowsAll(kv::auth::Access::kWrite, seek);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::string> key, seek(""));
  return !key.has_value();
}

absl::StatusOr<bool> MayRun(const kv::auth::Rights* rights, const etcdserverpb::TxnRequest& txn,
                            kv::KvDatabase& database) {
  if (rights == nullptr) return txn.ByteSizeLong() == 0;
  std::vector<kv::LeaseId> leases;
  if (!rights->Allows(txn, leases)) return false;
  for (const kv::LeaseId lease : leases) {
    CAIRN_ASSIGN_OR_RETURN(const bool allowed, MayWriteLeasedKeys(rights, lease, database));
    if (!allowed) return false;
  }
  return true;
}

}  // namespace

absl::StatusOr<bool> EtcdPermits(const EtcdRequest& request, const AccessRules& rules,
                                 kv::KvDatabase& database) {
  using Kind = EtcdRequest::Kind;
  const std::shared_ptr<const kv::auth::State> auth = database.auth();
  if (!auth->enabled) return true;
  const auto rights = kv::auth::Rights::Of(*auth, {.user = std::string(request.user)});
  const bool is_root = rights.ok() && rights->unrestricted();
  const kv::auth::Rights* const current =
      rights.ok() && request.auth_revision >= rules.auth_revision ? &*rights : nullptr;
  if (request.kind >= Kind::kAuthEnable && request.kind <= Kind::kRoleRevokePermission) return is_root;
  if (request.kind == Kind::kLeaseRevoke && !is_root) {
    const auto lease = static_cast<std::int64_t>(kv::etcd::LowFields(request.body).numbers[1]);
    return MayWriteLeasedKeys(current, kv::LeaseId{lease}, database);
  }
  if (request.kind < Kind::kPut || request.kind > Kind::kTxn) return true;
  CAIRN_ASSIGN_OR_RETURN(const etcdserverpb::TxnRequest txn, CheckedOperations(request, rules));
  return MayRun(current, txn, database);
}

}  // namespace cairn::node::convert
