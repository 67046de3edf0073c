#include "kv/integrity/repair/repair_procedure.h"

#include "kv/integrity/repair/entry_fetch.h"
#include "kv/integrity/repair/snapshot_fetch.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/log/rebuild.h"

namespace cairn::kv::repair {

absl::StatusOr<RepairCall> RepairProcedure::Step(std::span<const Response> responses) {
  absl::StatusOr<RepairCall> call = fetch_ == nullptr ? BeginWithEntries() : fetch_->Step(responses);
  const bool transient = absl::IsUnavailable(call.status()) || absl::IsDeadlineExceeded(call.status());
  if (!call.ok() && !transient && snapshot_reason_.ok()) {
    CAIRN_PROBE("repair_needs_snapshot");
    snapshot_reason_ = call.status();
    fetch_ =
        std::make_unique<SnapshotFetch>(source_, target_.store_directory, target_.store_options, reached_);
    call = fetch_->Step({});
  }
  if (!call.ok() || !call->urls.empty()) return call;
  fetch_.reset();
  CAIRN_RETURN_IF_ERROR(raft::RebuildLog(target_.log, reached_));
  return call;
}

absl::StatusOr<RepairCall> RepairProcedure::BeginWithEntries() {
  if (!target_.open_store) return absl::DataLossError("the store is corrupt");
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<KvDatabase> database, target_.open_store());
  fetch_ = std::make_unique<EntryFetch>(source_, std::move(database), reached_);
  return fetch_->Step({});
}

}  // namespace cairn::kv::repair
