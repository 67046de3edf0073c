#include "kv/api/services/space_check.h"

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/apply/authorize.h"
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

// The last measurement of the disk lacks the requests in flight, each of which takes space in the log and in
// the store, and those that have completed since. Small writes cannot fill a disk between two measurements,
// and must not fail for another client's burst.
bool MayOverfillDisk(const Backend& backend, std::uint64_t cost) {
  constexpr std::uint64_t kSmallCost = 4 << 10;
  if (cost <= kSmallCost) return false;
  const MaintenanceDependencies& disk = backend.deps.maintenance;
  const std::uint64_t free = disk.disk_free ? disk.disk_free() : 0;
  if (free > 0 && backend.request_bytes_in_flight.load(std::memory_order_relaxed) > cost + free / 2)
    return true;
  return !disk.reserve_disk(cost);
}

Task CheckCost(UnaryCall& call, std::uint64_t cost, absl::FunctionRef<bool()> exceeds_quota) {
  if (cost == 0) return absl::OkStatus();
  if (call.IsTooLargeToPropose()) return errors::RequestTooLarge();
  const ApiDependencies& deps = call.backend().deps;
  if (call.in_session()) {
    if (exceeds_quota()) RaiseNoSpace(call.backend());
    return absl::OkStatus();
  }
  // The applier would reject it too, but only after it has used space in every log. A slightly stale view is
  // harmless, since this condition is set and cleared automatically.
  const std::shared_ptr<const Alarms> alarms = deps.alarms();
  if (!alarms->low_on_disk.empty() && alarms->DisksAreLow(deps.members()->config)) return errors::NoSpace();
  // Once this member's low disk is reported, the majority decides.
  if (std::ranges::count(alarms->low_on_disk, raft::NodeId{deps.identity.member_id}) == 0 &&
      MayOverfillDisk(call.backend(), cost))
    return errors::NoSpace();
  if (!exceeds_quota()) return absl::OkStatus();
  if (deps.backend_quota->alarm_is_active()) return errors::NoSpace();
  return RaiseNoSpaceAndReject(call);
}

template <class Request>
Task CheckCostOf(UnaryCall& call, const Request& request) {
  const std::uint64_t cost = CostOf(request);
  return CheckCost(call, cost,
                   [&] { return ExceedsBackendQuota(call.backend(), call.caller(), request, cost); });
}

}  // namespace

Task CheckSpace(UnaryCall& call, std::uint64_t cost) {
  BackendQuota* const quota = call.backend().deps.backend_quota;
  return CheckCost(call, cost, [&] { return quota != nullptr && !quota->TryReserve(cost); });
}

Task CheckSpace(UnaryCall& call, const etcdserverpb::PutRequest& put) { return CheckCostOf(call, put); }

Task CheckSpace(UnaryCall& call, const etcdserverpb::TxnRequest& txn) { return CheckCostOf(call, txn); }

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
