#include "kv/datadir/storage_guard.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/base/assert.h"
#include "raft/base/files.h"

namespace cairn::kv {

class StorageGuard::Checker {
 public:
  Checker(PinnedPaths paths, std::function<void(const absl::Status&)> on_replaced)
      : directories_(paths.Directories()), on_replaced_(std::move(on_replaced)), paths_(std::move(paths)) {}

  [[nodiscard]] bool Covers(const std::string& path) const {
    return std::ranges::any_of(directories_, [&](const std::string& each) { return path.starts_with(each); });
  }

  void Check() {
    const absl::MutexLock lock(&mu_);
    if (const absl::Status status = paths_.Check(); !status.ok()) on_replaced_(status);
  }

 private:
  const std::vector<std::string> directories_;
  const std::function<void(const absl::Status&)> on_replaced_;
  absl::Mutex mu_;
  PinnedPaths paths_ ABSL_GUARDED_BY(mu_);
};

class StorageGuard::FileObserver final : public files::Observer {
 public:
  // The observer is never destroyed, since a detached thread may be calling it.
  static void SetChecker(std::shared_ptr<Checker> checker) {
    static auto* const observer = new FileObserver;
    files::SetObserver(observer);
    const absl::MutexLock lock(&observer->mu_);
    CAIRN_ASSERT(checker == nullptr || observer->checker_ == nullptr, "a second guard");
    observer->checker_ = std::move(checker);
  }

  absl::Status Before(std::string_view /*operation*/, const std::string& path) override {
    OnAnnounced(path);
    return absl::OkStatus();
  }

  void OnAnnounced(const std::string& path) override {
    std::shared_ptr<Checker> checker;
    {
      const absl::MutexLock lock(&mu_);
      checker = checker_;
    }
    if (checker != nullptr && checker->Covers(path)) checker->Check();
  }

 private:
  absl::Mutex mu_;
  std::shared_ptr<Checker> checker_ ABSL_GUARDED_BY(mu_);
};

StorageGuard::StorageGuard(PinnedPaths paths, std::function<void(const absl::Status&)> on_replaced)
    : checker_(std::make_shared<Checker>(std::move(paths), std::move(on_replaced))),
      mounts_(open("/proc/self/mounts", O_RDONLY | O_CLOEXEC)),
      stop_(eventfd(0, EFD_CLOEXEC)) {
  CAIRN_ASSERT(stop_.valid(), "no descriptor is left at the start");
  FileObserver::SetChecker(checker_);
  thread_ = Thread("cairn-storage", [this] { Run(); });
}

StorageGuard::~StorageGuard() {
  eventfd_write(stop_.get(), 1);
  thread_.Stop();
  checker_->Check();  // Files that were missing because of a replacement must not be repaired.
  FileObserver::SetChecker(nullptr);
}

void StorageGuard::Run() {
  constexpr int kIntervalMs = 1000;
  std::array<pollfd, 2> events = {pollfd{.fd = stop_.get(), .events = POLLIN, .revents = 0},
                                  pollfd{.fd = mounts_.get(), .events = POLLPRI, .revents = 0}};
  while (events[0].revents == 0) {
    checker_->Check();
    poll(events.data(), events.size(), kIntervalMs);
  }
}

}  // namespace cairn::kv
