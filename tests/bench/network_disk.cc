// A block device in memory with the latency and the limits of a cloud provider's network disk; for
// servers.py.
//
//   network_disk FILE MEBIBYTES LATENCY_MICROSECONDS IOPS MEGABYTES_PER_SECOND
//
// It mounts itself over FILE until SIGTERM. With a loop device and ext4 on top, the page cache, the journal
// and write-back are the kernel's own, so that background writes delay a sync as they do on such a disk.
#define FUSE_USE_VERSION 35
#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <fuse3/fuse_lowlevel.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <span>

namespace cairn::bench {
namespace {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr std::size_t kBytesPerOperation = 256 << 10;  // Providers count a larger request as several.
constexpr Seconds kBurst{0.1};                         // How much unused capacity a limit saves up.

class RateLimit {
 public:
  explicit RateLimit(double per_second) : per_second_(per_second) {}

  // Returns when the limit has let `amount` pass, after all earlier amounts.
  Clock::time_point Pass(std::size_t amount, Clock::time_point now) {
    const auto ticks = [](Seconds time) { return std::chrono::duration_cast<Clock::duration>(time); };
    used_until_ = std::max(used_until_, now - ticks(kBurst));
    used_until_ += ticks(Seconds(static_cast<double>(amount) / per_second_));
    return std::max(used_until_, now);
  }

 private:
  double per_second_;
  Clock::time_point used_until_;
};

// Requests pass both limits in their order of arrival, and then their latencies overlap. A flush costs
// nothing, because such disks have no volatile cache.
class NetworkDisk {
 public:
  NetworkDisk(std::span<char> content, Clock::duration latency, double iops, double bytes_per_second)
      : content_(content), latency_(latency), operations_(iops), bytes_(bytes_per_second) {}

  static NetworkDisk& Of(fuse_req_t request) {
    return *static_cast<NetworkDisk*>(fuse_req_userdata(request));
  }

  void Describe(fuse_req_t request) const {
    struct stat file = {};
    file.st_mode = S_IFREG | 0600;
    file.st_nlink = 1;
    file.st_size = static_cast<off_t>(content_.size());
    fuse_reply_attr(request, &file, /*attr_timeout=*/3600);
  }

  // `written` is null for a read.
  void Accept(fuse_req_t request, off_t offset, std::size_t size, const char* written) {
    const std::size_t begin = std::min(static_cast<std::size_t>(offset), content_.size());
    const std::span<char> range = content_.subspan(begin, std::min(size, content_.size() - begin));
    if (written != nullptr) std::copy_n(written, range.size(), range.begin());
    const Clock::time_point now = Clock::now();
    const Clock::time_point passed = std::max(
        operations_.Pass((size + kBytesPerOperation - 1) / kBytesPerOperation, now), bytes_.Pass(size, now));
    waiting_.push_back(
        {.request = request, .range = range, .is_write = written != nullptr, .due = passed + latency_});
  }

  // Answers the requests that are due, and returns the time until the next one is.
  Clock::duration Answer() {
    for (; !waiting_.empty(); waiting_.pop_front()) {
      const Waiting& next = waiting_.front();
      if (const Clock::duration left = next.due - Clock::now(); left.count() > 0) return left;
      if (next.is_write) {
        fuse_reply_write(next.request, next.range.size());
      } else {
        fuse_reply_buf(next.request, next.range.data(), next.range.size());
      }
    }
    return std::chrono::milliseconds(500);
  }

 private:
  struct Waiting {
    fuse_req_t request;
    std::span<char> range;
    bool is_write;
    Clock::time_point due;
  };

  const std::span<char> content_;
  const Clock::duration latency_;
  RateLimit operations_;
  RateLimit bytes_;
  std::deque<Waiting> waiting_;  // Ascending by `due`. The loop device's queue bounds it.
};

fuse_lowlevel_ops Operations() {
  fuse_lowlevel_ops operations = {};
  operations.init = [](void* /*disk*/, fuse_conn_info* connection) {
    connection->max_background = connection->congestion_threshold = 256;  // Above the loop device's queue.
  };
  operations.getattr = [](fuse_req_t request, fuse_ino_t, fuse_file_info*) {
    NetworkDisk::Of(request).Describe(request);
  };
  operations.read = [](fuse_req_t request, fuse_ino_t, std::size_t size, off_t offset, fuse_file_info*) {
    NetworkDisk::Of(request).Accept(request, offset, size, nullptr);
  };
  operations.write = [](fuse_req_t request, fuse_ino_t, const char* bytes, std::size_t size, off_t offset,
                        fuse_file_info*) { NetworkDisk::Of(request).Accept(request, offset, size, bytes); };
  return operations;
}

// Returns false if it cannot mount; libfuse prints why.
bool Serve(NetworkDisk& disk, char** argv) {
  fuse_args arguments = FUSE_ARGS_INIT(1, argv);
  const fuse_lowlevel_ops operations = Operations();
  fuse_session* const session = fuse_session_new(&arguments, &operations, sizeof operations, &disk);
  if (session == nullptr || fuse_set_signal_handlers(session) != 0 ||
      fuse_session_mount(session, argv[1]) != 0)
    return false;
  prctl(PR_SET_TIMERSLACK, 1);  // The default would add 50 µs to each request.
  fuse_buf buffer = {};
  while (fuse_session_exited(session) == 0) {
    const std::int64_t nanoseconds = std::chrono::nanoseconds(disk.Answer()).count();
    const timespec timeout{.tv_sec = nanoseconds / 1'000'000'000, .tv_nsec = nanoseconds % 1'000'000'000};
    pollfd kernel{.fd = fuse_session_fd(session), .events = POLLIN, .revents = 0};
    if (ppoll(&kernel, 1, &timeout, nullptr) <= 0) continue;
    const int received = fuse_session_receive_buf(session, &buffer);
    if (received > 0) fuse_session_process_buf(session, &buffer);
    if (received < 0 && received != -EINTR) break;
  }
  fuse_session_unmount(session);
  return true;
}

}  // namespace
}  // namespace cairn::bench

int main(int argc, char** argv) {
  std::array<std::uint32_t, 4> numbers = {};
  bool valid = argc == 2 + static_cast<int>(numbers.size());
  for (std::size_t i = 0; valid && i < numbers.size(); ++i)
    valid = absl::SimpleAtoi(argv[2 + i], &numbers[i]) && numbers[i] > 0;
  if (!valid) {
    fmt::print(stderr, "usage: network_disk FILE MEBIBYTES LATENCY_MICROSECONDS IOPS MEGABYTES_PER_SECOND\n");
    return 2;
  }
  const auto [mebibytes, microseconds, iops, megabytes] = numbers;
  const std::size_t size = std::size_t{mebibytes} << 20;
  void* const memory =
      mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (memory == MAP_FAILED) {
    fmt::print(stderr, "network_disk: cannot map {} MiB of memory\n", mebibytes);
    return 1;
  }
  cairn::bench::NetworkDisk disk({static_cast<char*>(memory), size}, std::chrono::microseconds(microseconds),
                                 iops, 1e6 * megabytes);
  return cairn::bench::Serve(disk, argv) ? 0 : 1;
}
