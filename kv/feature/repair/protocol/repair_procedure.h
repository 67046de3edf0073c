#pragma once

#include <functional>
#include <memory>

#include "kv/apply/database.h"
#include "kv/feature/repair/protocol/source_search.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/options.h"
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
// rebuilds a damaged log. It may be interrupted at any point. docs/internals/integrity.md says why this is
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

// Copies the source's store beside the damaged one, verifies it, and only then makes it current.
class SnapshotFetch final : public Procedure {
 public:
  // `reached` is set on success.
  SnapshotFetch(RepairSource source, StoreDirectory& store_directory, StoreOptions options,
                raft::EntryId& reached)
      : source_(std::move(source)),
        store_directory_(store_directory),
        options_(std::move(options)),
        reached_(reached) {}

  absl::StatusOr<RepairCall> Step(std::span<const Response> responses) override;

  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }
  [[nodiscard]] std::uint64_t total_bytes() const { return total_bytes_; }

 private:
  absl::Status Receive(const v1::RepairResponse& response);
  absl::Status Install();
  [[nodiscard]] absl::StatusOr<raft::EntryId> Verify(OpenedStore store) const;

  const RepairSource source_;
  StoreDirectory& store_directory_;
  const StoreOptions options_;
  raft::EntryId& reached_;
  std::uint64_t manifest_checksum_ = 0;
  std::size_t files_ = 0;
  std::uint64_t received_bytes_ = 0;
  std::uint64_t total_bytes_ = 0;
  std::unique_ptr<IncomingStore> incoming_;  // Null until the manifest has arrived.
};

}  // namespace cairn::kv::repair
