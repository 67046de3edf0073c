#include "raft/log/reserve_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <mutex>
#include <vector>

#include "raft/base/files.h"
#include "raft/base/unique_fd.h"

namespace cairn::raft {
namespace {

struct Reserves {
  std::mutex mu;
  std::vector<ReserveFile*> all;
};
Reserves& AllReserves() {
  static auto* const reserves = new Reserves;  // Never destroyed: other threads may write during exit.
  return *reserves;
}

// 0 if it is unknown.
std::uint64_t DeviceOf(const std::string& directory) {
  struct stat info = {};
  return ::stat(directory.c_str(), &info) == 0 ? info.st_dev : 0;
}

}  // namespace

ReserveFile::ReserveFile(const std::string& directory, std::uint64_t most_bytes)
    : path_(directory + "/reserve"), device_(DeviceOf(directory)) {
  struct stat file = {};
  // A copy of the file may have holes.
  if (::stat(path_.c_str(), &file) == 0 && file.st_blocks * S_BLKSIZE >= file.st_size)
    bytes_ = std::min(static_cast<std::uint64_t>(file.st_size), most_bytes);
  if (bytes_ == 0 || ::truncate(path_.c_str(), static_cast<off_t>(bytes_)) != 0) {
    ::unlink(path_.c_str());
    bytes_ = 0;
  }
  const std::lock_guard lock(AllReserves().mu);
  AllReserves().all.push_back(this);
}

ReserveFile::~ReserveFile() {
  const std::lock_guard lock(AllReserves().mu);
  std::erase(AllReserves().all, this);
}

bool ReserveFile::GrowTo(std::uint64_t bytes) {
  const std::lock_guard lock(AllReserves().mu);
  if (bytes <= bytes_) return true;
  const UniqueFd file(::open(path_.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
  if (file.valid() && ::fallocate(file.get(), 0, 0, static_cast<off_t>(bytes)) == 0) {
    bytes_ = bytes;
    return true;
  }
  const bool is_full = errno == ENOSPC || errno == EDQUOT || errno == EINTR;
  // A failed allocation may have left some blocks.
  if (bytes_ == 0 || ::ftruncate(file.get(), static_cast<off_t>(bytes_)) != 0) {
    ::unlink(path_.c_str());
    bytes_ = 0;
  }
  return is_full;
}

std::uint64_t ReserveFile::bytes() const {
  const std::lock_guard lock(AllReserves().mu);
  return bytes_;
}

// REQUIRES: the lock is held.
ReserveFile* ReserveFile::Find(const std::string& directory) {
  const std::vector<ReserveFile*>& all = AllReserves().all;
  const auto found =
      all.empty() ? all.end() : std::ranges::find(all, DeviceOf(directory), &ReserveFile::device_);
  return found == all.end() ? nullptr : *found;
}

bool ReserveFile::Release(const std::string& directory, std::uint64_t bytes, bool above_floor) {
  const std::lock_guard lock(AllReserves().mu);
  ReserveFile* const reserve = Find(directory);
  if (reserve == nullptr) return false;
  const std::uint64_t kept = above_floor ? reserve->floor_.load() : 0;
  if (reserve->bytes_ <= kept) return false;
  const std::uint64_t left = reserve->bytes_ - std::min(reserve->bytes_ - kept, bytes);
  const UniqueFd file(::open(reserve->path_.c_str(), O_WRONLY | O_CLOEXEC));
  if (!file.valid() || ::ftruncate(file.get(), static_cast<off_t>(left)) != 0) return false;
  reserve->bytes_ = left;
  ::fsync(file.get());  // A journaling file system frees the blocks only with its next commit.
  return true;
}

std::uint64_t ReserveFile::SpareBytes(const std::string& directory) {
  const absl::StatusOr<std::uint64_t> free = files::FreeBytes(directory);
  if (!free.ok()) return UINT64_MAX;
  const std::lock_guard lock(AllReserves().mu);
  const ReserveFile* const reserve = Find(directory);
  if (reserve == nullptr) return *free;
  const std::uint64_t all = *free + reserve->bytes_;
  return all - std::min(all, reserve->floor_.load());
}

}  // namespace cairn::raft
