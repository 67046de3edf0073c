#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace cairn::node {

struct DiskSpace {
  std::uint64_t free = 0;  // What this process may still take.
  std::uint64_t size = 0;
};
// Of the file system that `path` is on.
absl::StatusOr<DiskSpace> DiskSpaceAt(const std::string& path);

struct DiskWatchOptions {
  std::string data_directory;
  std::string log_directory;  // May be on a disk of its own.
  // Free space below which a disk is low. Nothing: a tenth of the disk, 256 MiB at most. 0: never.
  std::optional<std::uint64_t> low_bytes;
  // Kept in the data directory for the time when others have filled the disk. Nothing: an eighth of the
  // disk, 64 MiB at most, which is what the store may have in memory and has to write; none if it is never
  // low.
  std::optional<std::uint64_t> reserve_bytes;
};

// Looks how full the disks of this member are, and keeps a file, `reserve`, that takes room while there is
// plenty: what a full store still has to write (deletions, renewals, the removal of history) goes where it
// was.
//
// One thread, except where noted.
class DiskWatch {
 public:
  using Look = std::function<absl::StatusOr<DiskSpace>(const std::string& path)>;

  explicit DiskWatch(DiskWatchOptions options, Look look = &DiskSpaceAt);

  // To be called a few times a second. Whether a disk is low; once it is, until there is a quarter more than
  // that.
  bool Step();

  // Of the disk with less of it, at the last look; the reserve does not count. Any thread.
  [[nodiscard]] std::uint64_t free_bytes() const { return free_.load(); }
  // With this much free on each disk, none is low. Any thread.
  [[nodiscard]] std::uint64_t sufficient_bytes() const {
    const std::uint64_t low = std::max(data_.low_bytes, log_.low_bytes);
    return low + low / 4;
  }

 private:
  struct Disk {
    std::string path;
    std::uint64_t low_bytes = 0;
    bool low = false;
  };

  void Judge(Disk& disk, std::uint64_t room);
  void KeepReserve(std::uint64_t free);
  [[nodiscard]] std::string ReservePath() const { return data_.path + "/reserve"; }

  const Look look_;
  Disk data_;
  Disk log_;
  std::uint64_t reserve_ = 0;    // What the file should have.
  std::uint64_t held_ = 0;       // What it has.
  std::uint64_t last_free_ = 0;  // On the data directory's disk, at the last look.
  std::atomic<std::uint64_t> free_{0};
};

}  // namespace cairn::node
