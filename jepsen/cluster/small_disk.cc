#include "jepsen/cluster/small_disk.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "raft/base/unique_fd.h"

namespace cairn::jepsen {
namespace {

constexpr std::uint64_t kStep = 16 << 20;

std::string BallastOf(const std::string& directory) { return directory + "/ballast"; }

}  // namespace

void KeepMountsPrivate() {
  if (unshare(CLONE_NEWNS) == 0) mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr);
}

absl::StatusOr<std::unique_ptr<SmallDisk>> SmallDisk::Mount(const std::string& directory,
                                                            std::uint64_t mebibytes) {
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) return absl::UnavailableError(fmt::format("cannot create {}: {}", directory, error.message()));
  if (mount("tmpfs", directory.c_str(), "tmpfs", MS_NOSUID | MS_NODEV,
            fmt::format("size={}m", mebibytes).c_str()) != 0) {
    return absl::PermissionDeniedError(
        fmt::format("cannot mount a small disk: {}", std::generic_category().message(errno)));
  }
  return std::unique_ptr<SmallDisk>(new SmallDisk(directory));
}

SmallDisk::~SmallDisk() {
  // Detach lazily: a server may still be exiting.
  umount2(directory_.c_str(), MNT_DETACH);
}

absl::Status SmallDisk::Fill(std::uint64_t bytes) {
  const UniqueFd file(open(BallastOf(directory_).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  int error = file.valid() ? ENOSPC : errno;
  // Allocate in small steps: the server writes concurrently, so one large allocation would keep failing.
  std::uint64_t taken = 0;
  while (file.valid() && error == ENOSPC) {
    struct statvfs stats{};
    statvfs(directory_.c_str(), &stats);
    const std::uint64_t free = stats.f_bavail * stats.f_frsize;
    if (free <= bytes) {
      error = 0;
      break;
    }
    const std::uint64_t step = std::min(free - bytes, kStep);
    error = posix_fallocate(file.get(), static_cast<off_t>(taken), static_cast<off_t>(step));
    if (error != 0) continue;  // On ENOSPC, measure the free space again.
    taken += step;
    error = ENOSPC;  // Continue the loop.
  }
  if (error == 0) return absl::OkStatus();
  return absl::UnavailableError("cannot fill the small disk: " + std::generic_category().message(error));
}

void SmallDisk::Free() { unlink(BallastOf(directory_).c_str()); }

}  // namespace cairn::jepsen
