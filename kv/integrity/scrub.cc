#include "kv/integrity/scrub.h"

#include <absl/time/time.h>
#include <fcntl.h>
#include <fmt/format.h>

#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "raft/base/status.h"
#include "raft/base/unique_fd.h"
#include "raft/log/recovery.h"

namespace cairn::kv {
namespace {

// Makes the check read the disk: a file read in every round would otherwise stay cached. The check refills
// the cache. If eviction fails, the check still verifies the bytes that readers get.
void DropFromPageCache(const std::string& path) {
  const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (fd.valid()) ::posix_fadvise(fd.get(), 0, 0, POSIX_FADV_DONTNEED);
}

}  // namespace

Scrub::Scrub(std::vector<ScrubbedFiles> files, const ScrubOptions& options,
             std::function<void(const absl::Status&)> on_damage)
    : files_(std::move(files)),
      options_(options),
      on_damage_(std::move(on_damage)),
      job_(std::bind_front(&Scrub::Run, this)) {}

Job::Pause Scrub::Run(const std::stop_token& stop) {
  for (const ScrubbedFiles& files : files_) CheckAll(files, stop);
  return options_.round_interval;
}

void Scrub::CheckAll(const ScrubbedFiles& files, const std::stop_token& stop) {
  for (const std::string& path : files.list()) {
    std::error_code gone;
    const std::uintmax_t bytes = std::filesystem::file_size(path, gone);
    if (gone) continue;
    DropFromPageCache(path);
    const absl::Status status = files.check(path);
    // Other errors are transient, or are reported by the file's next reader.
    if (absl::IsDataLoss(status)) on_damage_(status);
    if (!SleepUnlessStopped(stop, std::chrono::milliseconds(bytes * 1000 / options_.bytes_per_second)))
      return;
  }
}

namespace {

using Paths = std::vector<std::string>;

auto ByPath(absl::Status (*check)(raft::Disk&, const std::string&), raft::Disk& disk,
            const std::string& directory) {
  return [check, &disk, directory](const std::string& path) {
    return Annotate(check(disk, path.substr(directory.size() + 1)), directory);
  };
}

}  // namespace

kv::ScrubbedFiles SealedSegmentsOf(raft::Disk& disk, const std::string& directory) {
  auto list = [&disk, directory] {
    Paths paths = raft::SealedSegments(disk).value_or(Paths());
    for (std::string& path : paths) path = fmt::format("{}/{}", directory, path);
    return paths;
  };
  return {.list = std::move(list), .check = ByPath(raft::CheckSealedSegment, disk, directory)};
}

kv::ScrubbedFiles OpenSegmentOf(raft::Disk& disk, const std::string& directory) {
  auto list = [&disk, directory, first = true]() mutable {
    if (std::exchange(first, false)) return Paths();
    const absl::StatusOr<std::string> name = raft::OpenSegment(disk);
    return name.ok() ? Paths{fmt::format("{}/{}", directory, *name)} : Paths();
  };
  return {.list = std::move(list), .check = ByPath(raft::CheckOpenSegment, disk, directory)};
}

}  // namespace cairn::kv
