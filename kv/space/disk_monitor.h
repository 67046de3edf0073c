#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kv/model/alarm.h"
#include "kv/space/space_account.h"
#include "raft/base/types.h"
#include "raft/log/reserve_file.h"
#include "raft/replica/group.h"

namespace cairn::kv {

struct DiskSpace {
  std::uint64_t free = 0;  // Bytes available to this process.
  std::uint64_t size = 0;
};
// Measures the file system that contains `path`.
absl::StatusOr<DiskSpace> DiskSpaceAt(const std::string& path);

struct DiskMonitorOptions {
  std::string data_directory;
  std::string log_directory;  // May be on a disk of its own.
  // Free space below which a disk is low. Default: a tenth of the disk, at most 256 MiB. 0: never low.
  std::optional<std::uint64_t> low_bytes;
  // Size of the reserve file. Default: an eighth of the disk, at most 64 MiB, which covers the store's
  // unflushed data; no reserve if `low_bytes` is 0.
  std::optional<std::uint64_t> reserve_bytes;
};

// Monitors free space on the data and log disks, and keeps the reserve file as large as it may be.
//
// Not thread-safe, except where noted.
class DiskMonitor {
 public:
  using Measure = std::function<absl::StatusOr<DiskSpace>(const std::string& path)>;

  explicit DiskMonitor(DiskMonitorOptions options, Measure measure = &DiskSpaceAt);

  // Call a few times a second. Returns whether a disk is low; it stays low until 25 % above the threshold.
  bool Step();

  struct StoreNeeds {
    std::uint64_t bytes = 0;        // Its size once all is written.
    std::uint64_t unwritten = 0;    // Of those.
    std::uint64_t table_bytes = 0;  // What rewriting one table takes.
  };
  // The disks' part of a measurement. Call after each Step().
  [[nodiscard]] SpaceAccount::Measurement Spendable(const StoreNeeds& store);

  // Free space on the fuller disk at the last Step(), excluding the reserve. Thread-safe.
  [[nodiscard]] std::uint64_t free_bytes() const { return free_.load(); }
  // The same for the data's disk alone; UINT64_MAX before the first measurement.
  [[nodiscard]] std::uint64_t data_free_bytes() const { return data_available_; }
  [[nodiscard]] std::uint64_t data_low_bytes() const { return data_.low_bytes; }
  // The free space at which a low disk recovers. Thread-safe.
  [[nodiscard]] std::uint64_t sufficient_bytes() const {
    const std::uint64_t low = std::max(data_.low_bytes, log_.low_bytes);
    return low + low / 4;
  }

 private:
  struct Disk {
    std::string path;
    std::uint64_t low_bytes = 0;
    bool low = false;
    std::uint64_t free = 0;  // With the reserve.
  };

  void UpdateLow(Disk& disk, std::uint64_t available);

  const Measure measure_;
  Disk data_;
  Disk log_;
  std::uint64_t data_available_ = UINT64_MAX;
  std::uint64_t reserve_bytes_ = 0;               // The target size.
  std::uint64_t floor_ = 0;                       // Left to the log and to flushes.
  std::uint64_t least_store_bytes_ = UINT64_MAX;  // Since next to nothing has been spendable.
  std::optional<raft::ReserveFile> reserve_;
  std::atomic<std::uint64_t> free_{0};
};

// Proposes the reports of a SpaceAccount. Step() is called from one thread; proposal callbacks run on others.
class DiskReporter {
 public:
  // `alarms` returns the applied alarms. It and `group` must outlive all proposals (ReplicaRuntime::Stop).
  DiskReporter(raft::Group& group, raft::NodeId self, std::function<std::shared_ptr<const Alarms>()> alarms);

  // Call a few times a second. At most one proposal is in flight.
  void Step(const SpaceAccount& account);

 private:
  raft::Group& group_;
  const raft::NodeId self_;
  const std::function<std::shared_ptr<const Alarms>()> alarms_;
  // Shared with the proposal's callback, which may outlive this object.
  const std::shared_ptr<std::atomic<bool>> in_flight_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace cairn::kv
