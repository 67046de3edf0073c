#pragma once

#include <memory>

#include "kv/apply/database.h"
#include "kv/integrity/repair/source_search.h"

namespace cairn::kv::repair {

// Brings an intact store up to the fence with the source's log entries, and closes it. Fails if the source
// has compacted them, or if the resulting digest is not the confirmed one.
class EntryFetch final : public Procedure {
 public:
  // `reached` is set on success.
  EntryFetch(RepairSource source, std::unique_ptr<KvDatabase> database, raft::EntryId& reached)
      : source_(std::move(source)), database_(std::move(database)), reached_(reached) {}

  absl::StatusOr<RepairCall> Step(std::span<const Response> responses) override;

 private:
  absl::Status Apply(const v1::RepairResponse& response);

  const RepairSource source_;
  const std::unique_ptr<KvDatabase> database_;
  raft::EntryId& reached_;
};

}  // namespace cairn::kv::repair
