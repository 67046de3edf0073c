#include "kv/integrity/scrub.h"

#include <absl/time/time.h>
#include <fcntl.h>
#include <pthread.h>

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
      thread_([this] { Run(); }) {
  pthread_setname_np(thread_.native_handle(), "cairn-scrub");
}

Scrub::~Scrub() {
  {
    absl::MutexLock lock(&mu_);
    stop_ = true;
  }
  thread_.join();
}

void Scrub::Run() {
  do {
    for (const ScrubbedFiles& files : files_) CheckAll(files);
  } while (!SleepOrStop(options_.round_interval));
}

void Scrub::CheckAll(const ScrubbedFiles& files) {
  for (const std::string& path : files.list()) {
    std::error_code gone;
    const std::uintmax_t bytes = std::filesystem::file_size(path, gone);
    if (gone) continue;
    DropFromPageCache(path);
    const absl::Status status = files.check(path);
    // Other errors are transient, or are reported by the file's next reader.
    if (absl::IsDataLoss(status)) on_damage_(status);
    if (SleepOrStop(std::chrono::milliseconds(bytes * 1000 / options_.bytes_per_second))) return;
  }
}

bool Scrub::SleepOrStop(std::chrono::milliseconds time) {
  absl::MutexLock lock(&mu_);
  return mu_.AwaitWithTimeout(absl::Condition(&stop_), absl::FromChrono(time));
}

}  // namespace cairn::kv
