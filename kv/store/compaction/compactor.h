#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <memory>

#include "kv/model/revision.h"
#include "kv/store/compaction/plan.h"
#include "kv/store/index/key_index.h"
#include "kv/store/options.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv {

namespace compaction {
class Steps;
}  // namespace compaction

// Removes the history below the compact revision and keeps the tables in shape, in steps
// (docs/internals/store.md). It gathers the facts, lets plan.h choose, and has steps.h do the work.
//
// Load(), Step(), Save() and Close() run on the worker thread, or while there is none. The other methods are
// thread-safe.
class Compactor {
 public:
  enum class NextStep : std::uint8_t { kNone, kSoon, kAfterAPause };
  struct Status : compaction::Status {
    bool counting = false;  // As compaction::IsCounting().
  };

  // `compacted` is the published compact revision. All arguments must outlive the compactor.
  Compactor(OrderedKv& kv, const KeyIndex& index, const StoreOptions& options,
            const std::atomic<std::int64_t>& compacted);
  ~Compactor();

  // Loads the persisted progress of a store in `state`. Must be called first.
  absl::Status Load(const schema::StateRow& state);
  // Writes what spares the next Load() of the same `state` a scan.
  absl::Status Save(const schema::StateRow& state);
  // Releases what it holds of the engine, which may then be closed. No step may follow.
  void Close();

  // Waits with a compact revision until the watermark reaches it, and until the store has format 6. An error
  // is permanent.
  absl::StatusOr<NextStep> Step();

  // Call a few times a second. Returns whether a step is due and none is scheduled.
  [[nodiscard]] bool Tick(Room room);
  // The writes up to `current` have replaced or deleted `bytes` more since the last call.
  void CountReplaced(Revision current, std::uint64_t bytes);
  // A read of `rows` in `index` has stepped over so many rows of keys that are deleted and compacted.
  void CountDeadRows(CursorBounds rows, std::uint64_t count);
  // Asks for a scan for `revision`, since a caller waits for Status::reclaimed.
  void Await(Revision revision);
  // Asks for all dead space, whatever it costs. Returns the value that Status::served then reaches.
  std::uint64_t RequestAll();

  [[nodiscard]] Status status() const;

 private:
  // Where reads have stepped over dead rows since the last sweep.
  struct DeadRows {
    CursorBounds worst = {};
    std::uint64_t in_worst = 0;
    std::uint64_t in_all = 0;
  };

  [[nodiscard]] compaction::Facts facts() const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  OrderedKv& kv_;
  const StoreOptions& options_;
  const std::atomic<std::int64_t>& compacted_;
  mutable absl::Mutex mu_;
  compaction::Facts facts_ ABSL_GUARDED_BY(mu_);  // Without those that facts() derives.
  compaction::State state_ ABSL_GUARDED_BY(mu_);
  compaction::Status status_ ABSL_GUARDED_BY(mu_);
  compaction::ReplacedBytes replaced_ ABSL_GUARDED_BY(mu_);
  std::uint64_t replaced_total_ ABSL_GUARDED_BY(mu_) = 0;
  DeadRows dead_rows_ ABSL_GUARDED_BY(mu_);
  bool scheduled_ ABSL_GUARDED_BY(mu_) = false;  // The caller of Step() or Tick() will make another step.
  absl::Status failure_;
  std::unique_ptr<compaction::Steps> steps_;
};

}  // namespace cairn::kv
