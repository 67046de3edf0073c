#include "kv/api/services/space_check.h"

#include <absl/functional/function_ref.h>

#include <vector>

#include "etcd/rpc.pb.h"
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

// Asks the quota once: it reserves the cost of a request that fits.
template <class Request>
bool ExceedsQuota(const Backend& backend, const Caller& caller, const Request& request, std::uint64_t cost) {
  if (cost == 0 || backend.deps.quota == nullptr || backend.deps.quota->HasRoomFor(cost)) return false;
  const auto permitted = [&request](const auth::Rights& rights) { return MayWrite(rights, request); };
  return backend.access.Check(caller, Need::kPermission, permitted).ok();
}

void RaiseNoSpace(const Backend& backend) {
  const ApiDependencies& deps = backend.deps;
  if (deps.quota->alarm_is_on()) return;
  deps.group.Propose(backend.access.AsRoot(EncodeCommand(CommandKind::kAlarm, deps.quota->Raise())),
                     [](const auto& /*done*/) {});
}

bool RefusedForCost(UnaryCall& call, std::uint64_t cost, absl::FunctionRef<bool()> exceeds_quota) {
  if (cost == 0) return false;
  if (call.RefusedAsTooLarge()) return true;
  const ApiDependencies& deps = call.backend().deps;
  if (call.in_session()) {
    if (exceeds_quota()) RaiseNoSpace(call.backend());
    return false;
  }
  // Applying would refuse it as well, but not before it has taken room in every log. What is applied here may
  // be a little old, which is no harm for something that comes and goes by itself.
  if (const std::shared_ptr<const Alarms> alarms = deps.alarms();
      !alarms->low_on_disk.empty() && alarms->DisksAreLow(deps.members()->config)) {
    call.Refuse(errors::NoSpace());
    return true;
  }
  if (!exceeds_quota()) return false;
  const Quota* const quota = deps.quota;
  if (quota->alarm_is_on()) {
    call.Refuse(errors::NoSpace());
    return true;
  }
  // Whoever is told that there is no space finds the alarm, on every member.
  call.ProposeBeside(CommandKind::kAlarm, quota->Raise(), [](UnaryCall& waited) {
    if (!waited.RefusedAfterWait()) waited.Refuse(errors::NoSpace());
  });
  return true;
}

template <class Request>
bool RefusedForRequest(UnaryCall& call, const Request& request) {
  const std::uint64_t cost = CostOf(request);
  return RefusedForCost(call, cost,
                        [&] { return ExceedsQuota(call.backend(), call.caller(), request, cost); });
}

}  // namespace

bool RefusedForSpace(UnaryCall& call, std::uint64_t cost) {
  Quota* const quota = call.backend().deps.quota;
  return RefusedForCost(call, cost, [&] { return quota != nullptr && !quota->HasRoomFor(cost); });
}

bool RefusedForSpace(UnaryCall& call, const etcdserverpb::PutRequest& put) {
  return RefusedForRequest(call, put);
}

bool RefusedForSpace(UnaryCall& call, const etcdserverpb::TxnRequest& txn) {
  return RefusedForRequest(call, txn);
}

void RaiseIfFull(const Backend& backend, const Caller& caller, const etcdserverpb::RequestOp& op) {
  const auto exceeds = [&](const auto& request) {
    return ExceedsQuota(backend, caller, request, CostOf(request));
  };
  if ((op.has_request_put() && exceeds(op.request_put())) ||
      (op.has_request_txn() && exceeds(op.request_txn())))
    RaiseNoSpace(backend);
}

std::int64_t QuotaToShow(const Backend& backend) {
  if (backend.options.quota_bytes > 0) return backend.options.quota_bytes;
  const std::uint64_t free = backend.deps.disk_free ? backend.deps.disk_free() : 0;
  return static_cast<std::int64_t>(backend.deps.reader.sizes().allocated + free);
}

}  // namespace cairn::kv::api
