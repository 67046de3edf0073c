#pragma once

#include <cstdint>
#include <vector>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/history/undo_plan.h"

namespace cairn::ctl {

// Writes a plan's pending steps and updates their states. Each write is conditional on the key's mod
// revision. A plan that fits one transaction is written entirely or not at all. A larger one goes on without
// the keys that have changed.
class UndoWriter {
 public:
  struct Limits {
    std::int64_t operations;
    std::int64_t bytes;
  };
  struct Written {
    std::vector<std::int64_t> revisions;  // One per transaction.
    std::int64_t first_revision = 0;
    std::int64_t last_revision = 0;
  };

  UndoWriter(CommandContext& context, UndoPlan& plan, Limits limits)
      : context_(context), plan_(plan), limits_(limits) {}

  absl::StatusOr<bool> FitsOneTransaction();
  // After an error, written() and the states cover what is known to be written.
  absl::Status Write();
  [[nodiscard]] const Written& written() const { return written_; }

 private:
  struct Batch {
    pb::TxnRequest request;
    std::vector<UndoPlan::Step*> steps;  // Parallel to the comparisons and operations.
    bool last = true;
  };

  absl::StatusOr<Batch> NextBatch();
  // Unless it fails, it changes a step's state or lowers the limits.
  absl::Status Send(const Batch& batch);
  absl::Status OnRejected(const Batch& batch, const absl::Status& status);
  absl::Status MarkChangedKeys(const Batch& batch);
  absl::Status MarkEndedLeases(const Batch& batch);

  CommandContext& context_;
  UndoPlan& plan_;
  Limits limits_;
  std::size_t next_ = 0;  // No earlier step is pending.
  Written written_;
};

}  // namespace cairn::ctl
