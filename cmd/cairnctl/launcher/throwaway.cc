#include "cmd/cairnctl/launcher/throwaway.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <system_error>

#include "cmd/cairnctl/launcher/launcher_command.h"
#include "jepsen/cluster/node_group.h"
#include "kv/config/environment.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kThrowawayPrefix = "cairn-throwaway-";  // A token follows.

// A copy that a user has made, such as NAME.saved, does not count.
bool IsThrowawayName(std::string_view name) {
  const auto is_hex = [](char letter) { return std::string_view("0123456789abcdef").contains(letter); };
  return name.starts_with(kThrowawayPrefix) && name.size() == kThrowawayPrefix.size() + 16 &&
         std::ranges::all_of(name.substr(kThrowawayPrefix.size()), is_hex);
}

// A supervisor that is itself killed, as with a whole container, leaves its directory behind.
void DeleteOrphanedDirectories(const fs::path& parent) {
  constexpr std::time_t kSecondsToLock = 60;  // A new supervisor has its lock by then.
  std::error_code error;
  for (fs::directory_iterator entry(parent, error), end; !error && entry != end; entry.increment(error)) {
    struct stat file{};
    if (!IsThrowawayName(entry->path().filename().native()) || lstat(entry->path().c_str(), &file) != 0 ||
        !S_ISDIR(file.st_mode) || file.st_uid != geteuid() ||
        file.st_mtime + kSecondsToLock > std::time(nullptr))
      continue;
    const UniqueFd lock(open((entry->path() / kSupervisorLockFile).c_str(), O_RDWR | O_CLOEXEC));
    std::error_code ignored;
    if (!lock.valid()) fs::remove(entry->path(), ignored);  // Only if it is empty.
    if (lock.valid() && flock(lock.get(), LOCK_EX | LOCK_NB) == 0) fs::remove_all(entry->path(), ignored);
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<ThrowawayCluster>> ThrowawayCluster::Create(ClusterLayout layout) {
  const std::string named = kv::Getenv("TMPDIR").value_or("");
  CAIRN_ASSIGN_OR_RETURN(const fs::path parent, ResolvedPath(named.empty() ? "/tmp" : named));
  DeleteOrphanedDirectories(parent);
  layout.token = jepsen::NewClusterToken();
  layout.directory = parent / (std::string(kThrowawayPrefix) + layout.token);
  layout.data = layout.directory / "data";
  CAIRN_ASSIGN_OR_RETURN(StartedSupervisor supervisor, StartSupervisor(layout, ClusterLifetime::kThrowaway));
  auto cluster = std::make_unique<ThrowawayCluster>(layout, std::move(supervisor));
  CAIRN_ASSIGN_OR_RETURN(cluster->layout_, layout.Reload());
  return cluster;
}

ThrowawayCluster::~ThrowawayCluster() {
  supervisor_.lifeline.reset();
  TEMP_FAILURE_RETRY(waitpid(supervisor_.pid, nullptr, 0));
}

}  // namespace cairn::ctl
