#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "kv/store/compaction/index_scan.h"
#include "kv/store/compaction/plan.h"
#include "kv/store/compaction/reclaimer.h"
#include "kv/store/compaction/table_merges.h"
#include "kv/store/index/key_index.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv::compaction {

// The work of each state of plan.h, a bounded step at a time. Used only by the worker thread.
class Steps {
 public:
  struct Input {
    State state = {};
    Facts facts = {};
    Status status = {};
    CursorBounds dead_rows = {};  // What a sweep that begins now covers.
  };
  struct Result {
    Outcome outcome = Outcome::kWorked;
    std::optional<std::uint64_t> dead_bytes = {};  // If they were counted.
    DeadRun dead_run = {};                         // If a scan has ended.
  };

  // All arguments must outlive this object.
  Steps(OrderedKv& kv, const KeyIndex& index, const StoreOptions& options)
      : kv_(kv), index_(index), options_(options) {}

  // Returns the stored progress. Must be called first.
  absl::StatusOr<schema::Compaction> Load();
  // No step may follow an error.
  absl::StatusOr<Result> Make(const Input& input);
  void EndSweep() { sweep_.reset(); }

 private:
  struct Scan {
    bool reclaims = false;
    std::vector<Reclaimer::FamilySize> index = {};
    IndexScan walk;
    bool has_walked = false;
  };
  struct Sweep {
    IndexScan walk;
    std::optional<std::uint64_t> last_write = {};  // Once the walk has ended.
    std::optional<Descent> descent = {};           // Once no snapshot is older than that.
  };

  absl::StatusOr<Result> Remove(Revision target);
  absl::Status BeginScan(bool requested, const Facts& facts);
  absl::StatusOr<Result> ContinueScan(bool requested, const Facts& facts);
  absl::StatusOr<Result> Reclaim(const Facts& facts);
  absl::StatusOr<Result> ContinueSweep(const CursorBounds& rows);
  absl::Status StoreProgress();

  OrderedKv& kv_;
  const KeyIndex& index_;
  const StoreOptions& options_;
  schema::Compaction progress_;
  Revision indexed_ = kNeverCompacted;  // The on-disk index has all versions up to here.
  std::optional<Revision> flushed_bound_;
  std::string stamps_from_;  // The stamp rows below this key are deleted.
  std::optional<Scan> scan_;
  std::optional<Sweep> sweep_;
  std::list<Reclaimer> reclaimers_;  // Oldest first; at most two.
};

}  // namespace cairn::kv::compaction
