#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <cstdint>

#include "etcd/rpc.pb.h"
#include "kv/api/backend/backend.h"
#include "kv/space/space_account.h"

// Claims the disk space of a request in the SpaceAccount, for unary calls and pipelines
// (docs/internals/space.md).
namespace cairn::kv::api {

// What a request writes. At most one of the last three is set.
struct DiskDemand {
  std::uint64_t put_cost = 0;  // As in kv/apply/space_cost.h.
  const etcdserverpb::DeleteRangeRequest* deletion = nullptr;
  const etcdserverpb::TxnRequest* txn = nullptr;  // REQUIRES: CheckTxn() has accepted it.
  LeaseId revoked = {};
};
DiskDemand DemandOf(const etcdserverpb::RequestOp& op);

// Whether the applier would reject the request's puts, but only after they have used space in every log. A
// slightly stale view is harmless, since this condition is set and cleared automatically.
[[nodiscard]] bool DisksAreTooLow(const Backend& backend, const DiskDemand& demand);

// Never blocks. After false, the request needs AwaitDiskSpace().
[[nodiscard]] bool TryClaimDiskSpace(Backend& backend, const DiskDemand& demand, SpaceAccount::Claim& claim);
// Blocks while other requests hold the space. Fails with ResourceExhausted if DisksAreTooLow(), or if the
// deletions alone do not fit; that error names a command that does.
absl::Status AwaitDiskSpace(Backend& backend, const CallerIdentity& caller, const DiskDemand& demand,
                            const std::atomic<bool>& cancelled, SpaceAccount::Claim& claim);

}  // namespace cairn::kv::api
