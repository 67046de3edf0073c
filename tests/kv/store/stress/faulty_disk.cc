#include "tests/kv/store/stress/faulty_disk.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <system_error>
#include <thread>
#include <utility>

#include "kv/store/rocksdb/rocks_bulk_write.h"
#include "kv/store/rocksdb/rocks_options.h"
#include "tests/kv/store/stress/faulty_file_system.h"

namespace cairn::kv::stress {
namespace {

class FaultyEnv final : public rocksdb::EnvWrapper {
 public:
  explicit FaultyEnv(FaultyDisk& disk)
      : EnvWrapper(NewEnvForBulkWrites(MakeFaultyFileSystem(disk))), disk_(disk) {
    file_system_ = target()->GetFileSystem();
  }

  // RocksDB sleeps for a second after each background error.
  void SleepForMicroseconds(int time) override { target()->SleepForMicroseconds(std::min(time, 5000)); }
  rocksdb::Status GetCurrentTime(std::int64_t* time) override {
    disk_.Jitter();
    return target()->GetCurrentTime(time);
  }

 private:
  FaultyDisk& disk_;
};

}  // namespace

FaultyDisk::FaultyDisk(std::uint64_t seed) : rng_(seed), env_(std::make_unique<FaultyEnv>(*this)) {
  SetRocksEnvForTests(env_.get());
}

FaultyDisk::~FaultyDisk() { SetRocksEnvForTests(nullptr); }

void FaultyDisk::SetPolicy(Policy policy) {
  const absl::MutexLock lock(&mu_);
  full_ = false;
  policy_ = policy ? std::make_shared<const Policy>(std::move(policy)) : nullptr;
}

void FaultyDisk::LosePower() {
  const absl::MutexLock lock(&mu_);
  unsynced_.Lose(rng_);
}

rocksdb::IOStatus FaultyDisk::Admit(Io io, const std::string& path) {
  if (path != root() && !path.starts_with(root() + "/")) return rocksdb::IOStatus::OK();
  if (io == Io::kSync) Jitter();
  const std::shared_ptr<const Policy> policy = [this] {
    const absl::MutexLock lock(&mu_);
    return policy_;
  }();
  const int error = policy != nullptr ? (*policy)(io, path) : 0;
  if (error == 0) return rocksdb::IOStatus::OK();
  // The same statuses as RocksDB's POSIX file system gives.
  const std::string context = "injected: " + path;
  const std::string text = std::generic_category().message(error);
  if (error != ENOSPC) return rocksdb::IOStatus::IOError(context, text);
  full_ = true;
  rocksdb::IOStatus status = rocksdb::IOStatus::NoSpace(context, text);
  status.SetRetryable(true);
  return status;
}

void FaultyDisk::Jitter() {
  // RocksDB's own threads come here several times for each file, and would do little but sleep.
  thread_local std::uint64_t slept = 0;
  thread_local std::chrono::steady_clock::time_point last;
  const std::uint64_t most = jitter_;
  if (most == 0 || Below(2) == 0) return;
  if (std::chrono::steady_clock::now() < last + std::chrono::microseconds(slept)) return;
  slept = Below(most);
  std::this_thread::sleep_for(std::chrono::microseconds(slept));
  last = std::chrono::steady_clock::now();
}

std::uint64_t FaultyDisk::Below(std::uint64_t bound) {
  const absl::MutexLock lock(&mu_);
  return rng_.Below(bound);
}

}  // namespace cairn::kv::stress
