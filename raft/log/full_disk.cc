#include "raft/log/full_disk.h"

#include <fmt/format.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "raft/base/errno_text.h"
#include "raft/log/reserve_file.h"

namespace cairn::files {
namespace {

using std::chrono::steady_clock;

// A file system may need more than it reports: for its own blocks, or for root. So each release doubles.
constexpr std::uint64_t kFirstReleaseBytes = 256 << 10;
constexpr int kMaxReleases = 16;
constexpr std::chrono::milliseconds kPause{50};
constexpr int kPausesPerReport = 600;

struct Waits {
  std::mutex mu;
  std::function<void(const std::string&)> report;
  steady_clock::time_point deadline = steady_clock::time_point::max();
  std::map<const Remedy*, std::string> calls;
};
Waits& AllWaits() {
  static auto* const waits = new Waits;  // Never destroyed: other threads may write during exit.
  return *waits;
}

class ReserveThenWait final : public Remedy {
 public:
  ~ReserveThenWait() override {
    const std::lock_guard lock(AllWaits().mu);
    AllWaits().calls.erase(this);
  }

  bool Try(std::string_view path, std::uint64_t bytes, Need need, int error) override {
    const std::size_t slash = path.rfind('/');
    const std::string directory(slash == std::string_view::npos ? "." : path.substr(0, slash + 1));
    struct statvfs disk = {};
    if (::statvfs(directory.c_str(), &disk) != 0) disk = {};
    const std::uint64_t free = disk.f_bavail * disk.f_frsize;
    const bool lacks_inodes = disk.f_files > 0 && disk.f_favail == 0 && free > 0 && bytes == 0;
    const std::uint64_t wanted = bytes - std::min(bytes, free) + (kFirstReleaseBytes << releases_);
    if (!lacks_inodes && releases_ < kMaxReleases &&
        raft::ReserveFile::Release(directory, wanted, need == Need::kRepeatable)) {
      ++releases_;
      return true;
    }
    return need == Need::kVital &&
           Wait(fmt::format("{}: {}; {} bytes and {} inodes are free", path, ErrnoText(error), free,
                            disk.f_files > 0 ? fmt::to_string(disk.f_favail) : "any number of"));
  }

 private:
  bool Wait(const std::string& call) {
    std::unique_lock lock(AllWaits().mu);
    if (steady_clock::now() >= AllWaits().deadline) return false;
    AllWaits().calls[this] = call;
    const auto report = AllWaits().report;
    lock.unlock();
    if (pauses_++ % kPausesPerReport == 0) report(call);
    std::this_thread::sleep_for(kPause);
    return true;
  }

  int releases_ = 0;
  int pauses_ = 0;
};

}  // namespace

void WaitForSpace(std::function<void(const std::string&)> report) {
  const std::lock_guard lock(AllWaits().mu);
  AllWaits().report = std::move(report);
  SetRemedy([]() -> std::unique_ptr<Remedy> { return std::make_unique<ReserveThenWait>(); });
}

void StopWaitingAt(steady_clock::time_point deadline) {
  const std::lock_guard lock(AllWaits().mu);
  AllWaits().deadline = deadline;
}

std::string WaitingCall() {
  const std::lock_guard lock(AllWaits().mu);
  return AllWaits().calls.empty() ? "" : AllWaits().calls.begin()->second;
}

}  // namespace cairn::files
