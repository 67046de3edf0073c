#include "kv/api/services/space_check.h"

#include "etcd/rpc.pb.h"
#include "kv/apply/space_cost.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {

namespace {

std::uint64_t CostIfAllowed(const Backend& backend, const Caller& caller, std::uint64_t cost,
                            const Requirement& requirement) {
  const bool fits = backend.deps.quota == nullptr || backend.deps.quota->HasRoomFor(cost);
  return fits || backend.access.Check(caller, Need::kPermission, requirement).ok() ? cost : 0;
}

}  // namespace

std::uint64_t CostFor(const Backend& backend, const Caller& caller, const etcdserverpb::PutRequest& put) {
  return CostIfAllowed(backend, caller, CostOf(put), [&put](const auth::Rights& rights) {
    return rights.AllowsPut(put.key(), put.prev_kv());
  });
}

std::uint64_t CostFor(const Backend& backend, const Caller& caller, const etcdserverpb::TxnRequest& txn) {
  return CostIfAllowed(backend, caller, CostOf(txn), [&txn](const auth::Rights& rights) {
    std::vector<LeaseId> leases;
    return rights.Allows(txn, leases);
  });
}

void RaiseIfFull(const Backend& backend, std::uint64_t cost) {
  const ApiDependencies& deps = backend.deps;
  if (cost == 0 || deps.quota == nullptr || deps.quota->HasRoomFor(cost) || deps.quota->alarm_is_on()) return;
  deps.group.Propose(backend.access.AsRoot(EncodeCommand(CommandKind::kAlarm, deps.quota->Raise())),
                     [](const auto& /*done*/) {});
}

bool RefusedForSpace(UnaryCall& call, std::uint64_t cost) {
  if (cost == 0) return false;
  const ApiDependencies& deps = call.backend().deps;
  if (call.in_session()) {
    RaiseIfFull(call.backend(), cost);
    return false;
  }
  // Applying would refuse it as well, but not before it has taken room in every log. What is applied here may
  // be a little old, which is no harm for something that comes and goes by itself.
  if (const std::shared_ptr<const Alarms> alarms = deps.alarms();
      !alarms->low_on_disk.empty() && alarms->DisksAreLow(deps.members()->config)) {
    call.Refuse(errors::NoSpace());
    return true;
  }
  Quota* const quota = deps.quota;
  if (quota == nullptr || quota->HasRoomFor(cost)) return false;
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

std::int64_t QuotaToShow(const Backend& backend) {
  if (backend.options.quota_bytes > 0) return backend.options.quota_bytes;
  const std::uint64_t free = backend.deps.disk_free ? backend.deps.disk_free() : 0;
  return static_cast<std::int64_t>(backend.deps.reader.sizes().allocated + free);
}

}  // namespace cairn::kv::api
