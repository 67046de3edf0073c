#include "kv/space/disk_watch.h"

#include <fcntl.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "raft/base/unique_fd.h"

namespace cairn::node {
namespace {

constexpr std::uint64_t kLowBytesMax = std::uint64_t{256} << 20;
constexpr std::uint64_t kReserveBytesMax = std::uint64_t{64} << 20;

// A file with blocks of its own, not a hole. False where the file system cannot make one, or has no room.
bool MakeFile(const std::string& path, std::uint64_t bytes) {
  const UniqueFd fd(::open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
  return fd.valid() && ::fallocate(fd.get(), 0, 0, static_cast<off_t>(bytes)) == 0;
}

void RemoveFile(const std::string& path) {
  std::error_code ignored;  // What is not gone is tried again.
  std::filesystem::remove(path, ignored);
}

}  // namespace

absl::StatusOr<DiskSpace> DiskSpaceAt(const std::string& path) {
  struct statvfs space{};
  if (::statvfs(path.c_str(), &space) != 0) return absl::ErrnoToStatus(errno, path);
  return DiskSpace{.free = std::uint64_t{space.f_bavail} * space.f_frsize,
                   .size = std::uint64_t{space.f_blocks} * space.f_frsize};
}

DiskWatch::DiskWatch(DiskWatchOptions options, Look look)
    : look_(std::move(look)),
      data_{.path = std::move(options.data_directory)},
      log_{.path = std::move(options.log_directory)} {
  for (Disk* disk : {&log_, &data_}) {
    const absl::StatusOr<DiskSpace> space = look_(disk->path);
    if (space.ok()) reserve_ = std::min(space->size / 8, kReserveBytesMax);  // The last counts: the data's.
    disk->low_bytes = options.low_bytes.value_or(space.ok() ? std::min(space->size / 10, kLowBytesMax) : 0);
  }
  reserve_ = options.reserve_bytes.value_or(data_.low_bytes == 0 ? 0 : reserve_);
  RemoveFile(ReservePath());  // An earlier life's; its size may have been another.
}

bool DiskWatch::Step() {
  // A disk that does not answer has worse to tell than that it is full, and tells it to log and store.
  const absl::StatusOr<DiskSpace> data = look_(data_.path);
  const absl::StatusOr<DiskSpace> log = look_(log_.path);
  if (!data.ok() || !log.ok()) return data_.low || log_.low;
  // What would be free if the reserve were whole: giving it up makes no room for anybody else.
  const std::uint64_t room = data->free + held_ - std::min(data->free + held_, reserve_);
  Judge(data_, room);
  Judge(log_, log->free);
  free_.store(std::min(room, log->free));
  KeepReserve(data->free);
  return data_.low || log_.low;
}

void DiskWatch::Judge(Disk& disk, std::uint64_t room) {
  disk.low = room < (disk.low ? disk.low_bytes + disk.low_bytes / 4 : disk.low_bytes);
}

void DiskWatch::KeepReserve(std::uint64_t free) {
  const bool settled = free >= std::exchange(last_free_, free);
  if (held_ == 0) {
    if (data_.low || reserve_ == 0 || free < 2 * reserve_) return;
    if (!MakeFile(ReservePath(), reserve_)) {
      RemoveFile(ReservePath());
      reserve_ = 0;  // A file system that cannot do it now will not do it later.
      return;
    }
    held_ = reserve_;
    return;
  }
  // Whoever is still filling the disk would take it at once.
  if (free >= reserve_ / 2 || !settled) return;
  RemoveFile(ReservePath());
  held_ = 0;
}

}  // namespace cairn::node
