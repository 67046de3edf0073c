#include "kv/api/services/write_path.h"

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/api/services/disk_admission.h"
#include "kv/api/services/results.h"
#include "kv/apply/authorize.h"
#include "kv/apply/session.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {

namespace {

bool MayWrite(const auth::Rights& rights, const Write& write) {
  std::vector<LeaseId> leases;
  return write.put != nullptr ? rights.AllowsPut(write.put->key(), write.put->prev_kv())
                              : rights.Allows(*write.txn, leases);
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
bool ExceedsBackendQuota(const Backend& backend, const CallerIdentity& caller, const Write& write) {
  BackendQuota* const quota = backend.deps.backend_quota;
  if (write.put_cost == 0 || quota == nullptr) return false;
  if (write.kind == CommandKind::kLeaseGrant) return !quota->TryReserve(write.put_cost);
  const auto is_permitted = [&] {
    const auto may_write = [&write](const auth::Rights& rights) { return MayWrite(rights, write); };
    return backend.access.Check(caller, AccessLevel::kPermission, may_write).ok();
  };
  // Reserving space for a tenant's rejected writes could raise the alarm. BackendQuota::Step() covers the
  // rest.
  if (backend.options.quota_bytes > 0) {
    const std::shared_ptr<const PrefixQuotaTable> table = backend.deps.prefix_quotas();
    const auto has_quotas = [&] {
      return write.put != nullptr ? AllPutsHaveQuotas(*table, *write.put)
                                  : AllPutsHaveQuotas(*table, *write.txn);
    };
    if (!table->empty() && (has_quotas() || !is_permitted())) return false;
  }
  return !quota->TryReserve(write.put_cost) && is_permitted();
}

void RaiseNoSpace(const Backend& backend) {
  const ApiDependencies& deps = backend.deps;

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

Task AwaitDisk(UnaryCall& call, Write write) {
  const auto wait = [&call, &write](Backend& backend) -> absl::StatusOr<KvResult> {
    CAIRN_RETURN_IF_ERROR(AwaitDiskSpace(backend, call.caller(), write, call.cancelled(), call.disk_claim()));
    return KvResult();
  };
  const absl::Status claimed = co_await call.RunOn(call.backend().disk_worker, wait);
  if (!call.in_session() || !absl::IsResourceExhausted(claimed)) co_return claimed;
  co_return co_await RejectInSession(call, claimed);
}

// A write's response cannot be rejected once it is applied, so a write whose response may be large waits for
// budget first.
bool MayHaveLargeResponse(
    const etcdserverpb::TxnRequest& txn) {  // NOLINT(misc-no-recursion): CheckTxn() bounds it.
  const auto large = [](const etcdserverpb::RequestOp& op) {  // NOLINT(misc-no-recursion)
    return op.has_request_range() || op.request_put().prev_kv() || op.request_delete_range().prev_kv() ||
           (op.has_request_txn() && MayHaveLargeResponse(op.request_txn()));
  };
  return std::any_of(txn.success().begin(), txn.success().end(), large) ||
         std::any_of(txn.failure().begin(), txn.failure().end(), large);
}

bool MayHaveLargeResponse(const Write& write) {
  if (write.txn != nullptr) return MayHaveLargeResponse(*write.txn);
  return (write.put != nullptr && write.put->prev_kv()) ||
         (write.deletion != nullptr && write.deletion->prev_kv());
}

Task WaitForResponseBudget(UnaryCall& call) {
  const auto wait = [&call](Backend& backend) -> absl::StatusOr<KvResult> {
    const auto has_space = [&backend] { return backend.response_memory.HasSpace(); };
    CAIRN_RETURN_IF_ERROR(
        AwaitResponseSpace(backend, call.cancelled(), has_space, errors::TooManyRequests()));
    return KvResult();
  };
  co_return co_await call.RunOn(call.backend().write_space_worker, wait);
}

}  // namespace

Admission AdmitWrite(Backend& backend, const CallerIdentity& caller, const Write& write, bool in_session,
                     SpaceAccount::Claim* claim) {
  if (DisksAreTooLow(backend, write)) return Admission::kNoSpace;
  if (ExceedsBackendQuota(backend, caller, write)) {
    if (backend.deps.backend_quota->alarm_is_active()) return Admission::kNoSpace;
    if (!in_session) return Admission::kNeedsAlarm;
    RaiseNoSpace(backend);
  }
  return claim != nullptr && TryClaimDiskSpace(backend, write, *claim) ? Admission::kReady
                                                                       : Admission::kWaitsForDisk;
}

Task CheckPolicy(UnaryCall& call, const Write& write) {
  WritePolicy* const policy = call.backend().deps.write_policy;
  if (policy == nullptr) return absl::OkStatus();
  return policy->Check(call, write);
}

Task ReserveSpace(UnaryCall& call, const Write& write) {
  if (write.put_cost > 0 && call.IsTooLargeToPropose()) return errors::RequestTooLarge();
  const Admission admission =
      AdmitWrite(call.backend(), call.caller(), write, call.in_session(), &call.disk_claim());
  if (admission == Admission::kReady) return absl::OkStatus();
  if (admission == Admission::kWaitsForDisk) return AwaitDisk(call, write);
  if (admission == Admission::kNeedsAlarm) return RaiseNoSpaceAndReject(call);
  if (call.in_session()) return RejectInSession(call, errors::NoSpace());
  return errors::NoSpace();
}

Task ServeWrite(UnaryCall& call, Write write) {
  CAIRN_CO_RETURN_IF_ERROR(co_await CheckPolicy(call, write));
  CAIRN_CO_RETURN_IF_ERROR(co_await ReserveSpace(call, write));
  if (MayHaveLargeResponse(write) && !call.backend().response_memory.HasSpace())
    CAIRN_CO_RETURN_IF_ERROR(co_await WaitForResponseBudget(call));
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(write.kind));  // Frees the request.
  if (WritePolicy* const policy = call.backend().deps.write_policy) policy->OnApplied(call.result().status);
  co_return call.Respond(call.result());
}

}  // namespace cairn::kv::api
