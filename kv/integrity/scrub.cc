#include "kv/integrity/scrub.h"

#include <absl/time/time.h>
#include <fcntl.h>

#include <filesystem>
#include <system_error>
#include <utility>

#include "raft/base/unique_fd.h"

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
      thread_("cairn-scrub", [this](const std::stop_token& stop) { Run(stop); }) {}

void Scrub::Run(const std::stop_token& stop) {
  do {
    for (const ScrubbedFiles& files : files_) CheckAll(files, stop);
  } while (SleepUnlessStopped(stop, options_.round_interval));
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

}  // namespace cairn::kv
