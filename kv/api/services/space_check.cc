#include "kv/api/services/space_check.h"

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/api/services/disk_admission.h"
#include "kv/apply/authorize.h"
#include "kv/apply/session.h"
#include "kv/apply/space_cost.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {

namespace {

bool MayWrite(const auth::Rights& rights, const etcdserverpb::PutRequest& put) {
  return rights.AllowsPut(put.key(), put.prev_kv());
}

bool MayWrite(const auth::Rights& rights, const etcdserverpb::TxnRequest& txn) {
  std::vector<LeaseId> leases;
  return rights.Allows(txn, leases);
}

bool AllPutsHaveQuotas(const PrefixQuotaTable& table, const etcdserverpb::PutRequest& put) {
  return table.Covering(put.key()) != nullptr;
}

// NOLINTNEXTLINE(misc-no-recursion): CheckTxn() bounds it.
bool AllPutsHaveQuotas(const PrefixQuotaTable& table, const etcdserverpb::TxnRequest& txn) {
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put() && !AllPutsHaveQuotas(table, op.request_put())) return false;
      if (op.has_request_txn() && !AllPutsHaveQuotas(table, op.request_txn())) return false;
    }
  }
  return true;
}

// Asks the quota once: it reserves the cost of a request that fits.
template <class Request>
bool ExceedsBackendQuota(const Backend& backend, const CallerIdentity& caller, const Request& request,
                         std::uint64_t cost) {
  if (cost == 0 || backend.deps.backend_quota == nullptr) return false;
  const auto is_permitted = [&] {
    const auto may_write = [&request](const auth::Rights& rights) { return MayWrite(rights, request); };
    return backend.access.Check(caller, AccessLevel::kPermission, may_write).ok();
  };
  // Reserving space for a tenant's rejected writes could raise the alarm. BackendQuota::Step() covers the
  // rest.
  if (backend.options.quota_bytes > 0) {
    const std::shared_ptr<const PrefixQuotaTable> table = backend.deps.prefix_quotas();
    if (!table->empty() && (AllPutsHaveQuotas(*table, request) || !is_permitted())) return false;
  }
  return !backend.deps.backend_quota->TryReserve(cost) && is_permitted();
}

void RaiseNoSpace(const Backend& backend) {
  const ApiDependencies& deps = backend.deps;
  if (deps.backend_quota->alarm_is_active()) return;
  deps.group.Propose(AsRoot(*backend.access.state(),
                            EncodeCommand(CommandKind::kAlarm, deps.backend_quota->EncodeAlarmRequest())),
                     [](const auto& /*done*/) {});
}

// Waits for the alarm, so that a client that gets the error finds the alarm on every member.
Task RaiseNoSpaceAndReject(UnaryCall& call) {
  const std::string alarm = call.backend().deps.backend_quota->EncodeAlarmRequest();
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kAlarm, alarm, ProposeAs::kServer));
  CAIRN_CO_RETURN_IF_ERROR(call.CheckCancelled());
  co_return errors::NoSpace();
}

// A request in a session that does not fit is proposed all the same if an earlier attempt has a result, which
// the applier then returns.
Task RejectInSession(UnaryCall& call, absl::Status rejection) {
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kTxn, kPlaceholderTxn));
  if (call.result().status.ok()) co_return absl::OkStatus();
  co_return call.result().status == errors::NoSpace() ? rejection : call.result().status;
}

Task AwaitDisk(UnaryCall& call, DiskDemand demand) {
  const auto wait = [&call, &demand](Backend& backend) -> absl::StatusOr<KvResult> {
    CAIRN_RETURN_IF_ERROR(
        AwaitDiskSpace(backend, call.caller(), demand, call.cancelled(), call.disk_claim()));
    return KvResult();
  };
  const absl::Status claimed = co_await call.RunOn(call.backend().disk_worker, wait);
  if (!call.in_session() || !absl::IsResourceExhausted(claimed)) co_return claimed;
  co_return co_await RejectInSession(call, claimed);
}

Task CheckDisk(UnaryCall& call, const DiskDemand& demand) {
  if (TryClaimDiskSpace(call.backend(), demand, call.disk_claim())) return absl::OkStatus();
  return AwaitDisk(call, demand);
}

Task CheckCost(UnaryCall& call, const DiskDemand& demand, absl::FunctionRef<bool()> exceeds_quota) {
  if (demand.put_cost == 0) return CheckDisk(call, demand);
  if (call.IsTooLargeToPropose()) return errors::RequestTooLarge();
  const bool is_low = DisksAreTooLow(call.backend(), demand);
  if (!is_low && !exceeds_quota()) return CheckDisk(call, demand);
  if (is_low || call.backend().deps.backend_quota->alarm_is_active()) {
    if (call.in_session()) return RejectInSession(call, errors::NoSpace());
    return errors::NoSpace();
  }
  if (!call.in_session()) return RaiseNoSpaceAndReject(call);
  RaiseNoSpace(call.backend());
  return CheckDisk(call, demand);
}

template <class Request>
Task CheckCostOf(UnaryCall& call, const Request& request, const DiskDemand& demand) {
  return CheckCost(call, demand, [&] {
    return ExceedsBackendQuota(call.backend(), call.caller(), request, demand.put_cost);
  });
}

}  // namespace

Task CheckSpace(UnaryCall& call, std::uint64_t cost) {
  BackendQuota* const quota = call.backend().deps.backend_quota;
  return CheckCost(call, {.put_cost = cost}, [&] { return quota != nullptr && !quota->TryReserve(cost); });
}

Task CheckSpace(UnaryCall& call, const etcdserverpb::PutRequest& put) {
  return CheckCostOf(call, put, {.put_cost = CostOf(put)});
}

Task CheckSpace(UnaryCall& call, const etcdserverpb::TxnRequest& txn) {
  return CheckCostOf(call, txn, {.put_cost = CostOf(txn), .txn = &txn});
}

Task CheckSpace(UnaryCall& call, const etcdserverpb::DeleteRangeRequest& deletion) {
  return CheckDisk(call, {.deletion = &deletion});
}

Task CheckSpace(UnaryCall& call, const etcdserverpb::LeaseRevokeRequest& revocation) {
  return CheckDisk(call, {.revoked = LeaseId{revocation.id()}});
}

void RaiseIfFull(const Backend& backend, const CallerIdentity& caller, const etcdserverpb::RequestOp& op) {
  const auto exceeds = [&](const auto& request) {
    return ExceedsBackendQuota(backend, caller, request, CostOf(request));
  };
  if ((op.has_request_put() && exceeds(op.request_put())) ||
      (op.has_request_txn() && exceeds(op.request_txn())))
    RaiseNoSpace(backend);
}

std::int64_t ReportedQuota(const Backend& backend) {
  if (backend.options.quota_bytes > 0) return backend.options.quota_bytes;
  const std::uint64_t free = backend.deps.maintenance.disk_free ? backend.deps.maintenance.disk_free() : 0;
  return static_cast<std::int64_t>(backend.deps.reader.sizes().allocated + free);
}

}  // namespace cairn::kv::api
