#pragma once

#include <functional>
#include <memory>

#include "kv/apply/database.h"
#include "kv/integrity/repair/source_search.h"
#include "raft/log/disk.h"

namespace cairn::kv::repair {

// The files of a member that is not running.
struct RepairedFiles {
  StoreDirectory& store_directory;
  StoreOptions store_options;
  raft::Disk& log;
  // Null if the store is damaged or diverged.
  std::function<absl::StatusOr<std::unique_ptr<KvDatabase>>()> open_store;
};

// Brings the store up to RepairSource::fence, with log entries if possible or else a snapshot, and then
// rebuilds a damaged log. It may be interrupted at any point. docs/adr/0026-self-repair.md says why this is
// safe. REQUIRES: the member has taken no part in Raft since before the search for `source` began.
class RepairProcedure final : public Procedure {
 public:
  RepairProcedure(RepairSource source, RepairedFiles target)
      : source_(std::move(source)), target_(std::move(target)) {}

  absl::StatusOr<RepairCall> Step(std::span<const Response> responses) override;

  // Why log entries did not suffice; OK if they did.
  [[nodiscard]] const absl::Status& snapshot_reason() const { return snapshot_reason_; }

 private:
  absl::StatusOr<RepairCall> BeginWithEntries();

  const RepairSource source_;
  const RepairedFiles target_;
  absl::Status snapshot_reason_;
  raft::EntryId reached_;
  std::unique_ptr<Procedure> fetch_;
};

}  // namespace cairn::kv::repair
