#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <cstdint>
#include <memory>

#include "kv/model/revision.h"
#include "kv/store/index/key_index.h"
#include "kv/store/options.h"
#include "kv/store/schema/schema.h"

namespace cairn::kv {

// Removes the history below the compact revision, in steps (ADR 39). After each compaction, and once after
// opening, it
// 1. writes tombstones, if the store's format needs them,
// 2. finds the records that are still live (index_scan.h), and
// 3. unlinks or rewrites the tables that hold the others (reclaimer.h).
//
// Load(), Step() and Close() run on the worker thread. The other methods are thread-safe.
class Compactor {
 public:
  enum class NextStep : std::uint8_t { kNone, kSoon, kAfterAPause };

  // `compacted` is the published compact revision. All arguments must outlive the compactor.
  Compactor(OrderedKv& kv, const KeyIndex& index, const StoreOptions& options,
            const std::atomic<std::int64_t>& compacted);
  ~Compactor();

  // Loads the persisted progress. Must be called first.
  absl::Status Load();
  // Releases what it holds of the engine, which may then be closed. No step may follow.
  void Close();

  // Does nothing until the watermark reaches the compact revision. An error is permanent.
  absl::StatusOr<NextStep> Step();

  // Sets what the quota and the disk would leave free without any dead bytes. Returns whether a step is due,
  // for that reason or because work was postponed. Each call is one tick of the interval between scans.
  [[nodiscard]] bool SetRoom(std::uint64_t bytes);
  // Exempts the scan for `revision` from that interval, since a caller waits. Returns whether a step is due.
  [[nodiscard]] bool Expedite(Revision revision);
  // Asks for all dead space, whatever it costs. Returns a number for HasReclaimedAll().
  std::uint64_t RequestAll() { return ++requests_; }
  [[nodiscard]] bool HasReclaimedAll(std::uint64_t request) const {
    return served_requests_.load() >= request;
  }
  // Whether the disk was too full for a rewrite since the last scan.
  [[nodiscard]] bool lacked_space() const { return lacked_space_.load(); }

  // The compact revision for which dead_bytes() is current, and all space has returned that is not pinned.
  [[nodiscard]] Revision done() const { return Revision{done_.load()}; }
  // Whether dead_bytes() lacks what the last compaction has made dead.
  [[nodiscard]] bool counting() const { return counted_.load() < compacted_.load(); }
  [[nodiscard]] std::uint64_t dead_bytes() const { return dead_bytes_.load(); }
  // Whether a snapshot postpones their return.
  [[nodiscard]] bool pinned() const { return pinned_.load(); }
  // Whether the compact revision advanced again while tombstones were being written.
  [[nodiscard]] bool lagging() const { return compacted_.load() > lags_above_.load(); }

 private:
  class Steps;
  static constexpr std::int64_t kNoLag = INT64_MAX;

  [[nodiscard]] bool IsScanDue() const;

  const std::atomic<std::int64_t>& compacted_;
  std::atomic<std::int64_t> counted_{kNeverCompacted.value()};
  std::atomic<std::int64_t> done_{kNeverCompacted.value()};
  std::atomic<std::int64_t> lags_above_{kNoLag};
  std::atomic<std::uint64_t> dead_bytes_{0};
  std::atomic<std::uint64_t> room_{UINT64_MAX};
  std::atomic<std::uint64_t> last_room_{UINT64_MAX};  // For which tables were last chosen.
  std::atomic<std::uint64_t> scanned_store_bytes_{0};
  std::atomic<std::int64_t> ticks_until_scan_{0};
  std::atomic<std::int64_t> expedited_{kNeverCompacted.value()};
  std::atomic<std::uint64_t> requests_{0};
  std::atomic<std::uint64_t> served_requests_{0};
  std::atomic<bool> pinned_{false};
  std::atomic<bool> postponed_{false};
  std::atomic<bool> lacked_space_{false};
  std::atomic<bool> idle_{false};  // No step is scheduled.
  std::unique_ptr<Steps> steps_;
};

}  // namespace cairn::kv
