#include "kv/store/response/spill_files.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>
#include <fmt/format.h>
#include <sys/mman.h>

#include <cerrno>
#include <map>
#include <utility>
#include <vector>

#include "kv/store/range/scratch_file.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::kv {
namespace {

// Half of the kernel's default vm.max_map_count.
constexpr std::size_t kMaxSpillFiles = 32'000;
// Smaller pieces share a system call.
constexpr std::size_t kSpillWriteBytes = 256 << 10;

absl::Status WriteMemoryPieces(const EncodedMessage& message, ScratchFile& file) {
  std::string buffer;
  for (const Bytes& piece : message) {
    if (piece.in_file) continue;
    if (buffer.size() + piece.view.size() > kSpillWriteBytes) {
      CAIRN_RETURN_IF_ERROR(file.Append(buffer));
      buffer.clear();
    }
    if (piece.view.size() > kSpillWriteBytes) {
      CAIRN_RETURN_IF_ERROR(file.Append(piece.view));
    } else {
      buffer += piece.view;
    }
  }
  return file.Append(buffer);
}

// `file` has the bytes of the pieces that are in memory. Each run of them becomes one piece.
EncodedMessage ReplaceMemoryPieces(EncodedMessage message, const Bytes& file) {
  EncodedMessage replaced;
  std::size_t offset = 0;
  for (std::size_t i = 0; i < message.size();) {
    if (message[i].in_file) {
      replaced.push_back(std::move(message[i++]));
      continue;
    }
    std::size_t run = 0;
    for (; i < message.size() && !message[i].in_file; ++i) run += message[i].view.size();
    replaced.push_back({.owner = file.owner, .view = file.view.substr(offset, run), .in_file = true});
    offset += run;
  }
  return replaced;
}

}  // namespace

class SpillFiles::Mappings : public std::enable_shared_from_this<Mappings> {
 public:
  explicit Mappings(std::uint64_t max_bytes) : max_bytes_(max_bytes) {}

  void SetLocation(std::string path, std::uint64_t reserve_bytes) {
    const absl::MutexLock lock(&mu_);
    path_ = std::move(path);
    reserve_bytes_ = reserve_bytes;
  }

  // An empty file, if `bytes` more fit. Concurrent callers may exceed the limit by one file each.
  absl::StatusOr<std::unique_ptr<ScratchFile>> Open(std::size_t bytes) {
    absl::ReleasableMutexLock lock(&mu_);
    if (bytes_ + bytes > max_bytes_ || live_.size() >= kMaxSpillFiles) {
      return absl::ResourceExhaustedError(
          fmt::format("{} temporary files hold {} bytes; the limits are {} and {}", live_.size(), bytes_,
                      kMaxSpillFiles, max_bytes_));
    }
    const std::string path = path_;
    const std::uint64_t reserve_bytes = reserve_bytes_;
    lock.Release();
    CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<ScratchFile> file, ScratchFile::Open(path, reserve_bytes));
    CAIRN_RETURN_IF_ERROR(file->CheckFreeSpace(bytes));
    return file;
  }

  absl::StatusOr<Bytes> Store(const EncodedMessage& message, std::size_t bytes) {
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<ScratchFile> file, Open(bytes));
    CAIRN_RETURN_IF_ERROR(WriteMemoryPieces(message, *file));
    void* const address = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, file->descriptor(), 0);
    if (address == MAP_FAILED) {
      return absl::ResourceExhaustedError("cannot map a temporary file: " + ErrnoText(errno));
    }
    {
      const absl::MutexLock lock(&mu_);
      live_.emplace(address, bytes);
      bytes_ += bytes;
      if (!thread_.started()) {
        thread_ = Thread("cairn-store", [this] { Run(); });
      }
    }
    return Bytes{.owner = std::shared_ptr<void>(
                     address, [self = shared_from_this(), bytes](void* at) { self->Release(at, bytes); }),
                 .view = {static_cast<const char*>(address), bytes},
                 .in_file = true};
  }

  [[nodiscard]] std::uint64_t bytes() const {
    const absl::MutexLock lock(&mu_);
    return bytes_;
  }

  void Stop() {
    Thread thread;
    {
      const absl::MutexLock lock(&mu_);
      stopping_ = true;
      thread = std::move(thread_);
    }
    thread.Stop();
  }

  ~Mappings() {
    for (const auto& [address, bytes] : released_) ::munmap(address, bytes);
  }

 private:
  using Regions = std::vector<std::pair<void*, std::size_t>>;

  void Release(void* address, std::size_t bytes) {
    // Not left to the thread, which may be waiting for the disk to free an earlier file.
    ::madvise(address, bytes, MADV_DONTNEED);
    const absl::MutexLock lock(&mu_);
    live_.erase(address);
    bytes_ -= bytes;
    released_.emplace_back(address, bytes);
  }

  [[nodiscard]] bool HasWork() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return stopping_ || !live_.empty() || !released_.empty();
  }

  // Only this thread unmaps, so the regions stay valid without the lock.
  void Run() {
    while (true) {
      Regions live;
      Regions released;
      {
        const absl::MutexLock lock(&mu_);
        mu_.Await(absl::Condition(this, &Mappings::HasWork));
        const absl::Duration pause =
            absl::Milliseconds(10) + absl::Microseconds(20 * static_cast<std::int64_t>(live_.size()));
        if (mu_.AwaitWithTimeout(absl::Condition(&stopping_), pause)) return;
        live.assign(live_.begin(), live_.end());
        released.swap(released_);
      }
      // The pages stay in the page cache. A mapping is referenced until its last byte is sent.
      for (const auto& [address, bytes] : live) ::madvise(address, bytes, MADV_DONTNEED);
      for (const auto& [address, bytes] : released) ::munmap(address, bytes);
    }
  }

  const std::uint64_t max_bytes_;
  mutable absl::Mutex mu_;
  std::string path_ ABSL_GUARDED_BY(mu_);
  std::uint64_t reserve_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<void*, std::size_t> live_ ABSL_GUARDED_BY(mu_);
  std::uint64_t bytes_ ABSL_GUARDED_BY(mu_) = 0;  // Invariant: the sum over live_.
  Regions released_ ABSL_GUARDED_BY(mu_);         // Still mapped.
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  Thread thread_ ABSL_GUARDED_BY(mu_);
};

SpillFiles::SpillFiles(std::uint64_t max_bytes) : mappings_(std::make_shared<Mappings>(max_bytes)) {}

SpillFiles::~SpillFiles() { mappings_->Stop(); }

void SpillFiles::SetLocation(std::string path, std::uint64_t reserve_bytes) {
  mappings_->SetLocation(std::move(path), reserve_bytes);
}

absl::Status SpillFiles::Spill(EncodedMessage& message) {
  const std::size_t bytes = MemoryBytesOf(message);
  if (bytes == 0) return absl::OkStatus();
  const absl::StatusOr<Bytes> file = mappings_->Store(message, bytes);
  if (!file.ok()) {
    CountShortage();
    return absl::ResourceExhaustedError(fmt::format(
        "etcdserver: the response fits neither in memory nor on disk: {}", MessageOf(file.status())));
  }
  message = ReplaceMemoryPieces(std::move(message), *file);
  return absl::OkStatus();
}

bool SpillFiles::HasSpace() {
  const bool has_space = mappings_->Open(kSpillBytes).ok();
  if (!has_space) CountShortage();
  return has_space;
}

std::uint64_t SpillFiles::bytes() const { return mappings_->bytes(); }

}  // namespace cairn::kv
