#pragma once

#include <memory>

#include "kv/integrity/repair/source_search.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/options.h"

namespace cairn::kv::repair {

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
