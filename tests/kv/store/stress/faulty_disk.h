#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <rocksdb/env.h>
#include <rocksdb/io_status.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/base/rng.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::stress {

// Tracks what a power loss may take from real files. Removals are durable at once. Thread-safe.
class UnsyncedChanges {
 public:
  // Shared by the names of a file and its one writer.
  struct File {
    std::uint64_t size = 0;
    std::uint64_t synced = 0;
    bool sync_failed = false;  // Linux drops the dirty pages then: a later sync succeeds without them.
  };

  std::shared_ptr<File> Created(const std::string& path);
  void Linked(const std::string& from, const std::string& to);
  // `replaced`: the content of the file that was at `to`.
  void Renamed(const std::string& from, const std::string& to, std::optional<std::string> replaced);
  void DirectorySynced(const std::string& directory);

  // Keeps a random prefix of each file's unsynced bytes and of each directory's unsynced names. Some sectors
  // of the kept bytes read as zeros, as if the file's size had reached the disk before them. REQUIRES: no
  // file is open.
  void Lose(Rng& rng);

 private:
  struct NewName {
    std::string path;
    std::optional<std::string> replaced = std::nullopt;
  };

  void Add(NewName name, std::shared_ptr<File> file) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  absl::Mutex mu_;
  std::map<std::string, std::shared_ptr<File>> files_ ABSL_GUARDED_BY(mu_);  // Null: all is durable.
  std::map<std::string, std::vector<NewName>> names_ ABSL_GUARDED_BY(mu_);   // By directory, oldest first.
};

enum class Io : std::uint8_t { kOpen, kStat, kRead, kCreate, kWrite, kSync, kRemove };

// A directory in which RocksDB's operations fail on demand. While it lives, all stores of the process use its
// file system; outside root() that only omits syncs. Outlives those stores. Thread-safe.
class FaultyDisk {
 public:
  // Returns the errno with which an operation fails, or 0. Called by the thread that makes it; may block.
  using Policy = std::function<int(Io io, const std::string& path)>;

  explicit FaultyDisk(std::uint64_t seed = 0);
  ~FaultyDisk();
  FaultyDisk(const FaultyDisk&) = delete;
  FaultyDisk& operator=(const FaultyDisk&) = delete;

  [[nodiscard]] const std::string& root() const { return root_.path(); }
  // Empty: nothing fails.
  void SetPolicy(Policy policy);
  // Threads sleep up to this long when RocksDB syncs or reads the time of day, as if they were preempted.
  void SetJitter(std::uint64_t microseconds) { jitter_ = microseconds; }
  // REQUIRES: no store is open.
  void LosePower();

  // For the file system.
  rocksdb::IOStatus Admit(Io io, const std::string& path);
  // From the first ENOSPC until the next SetPolicy().
  [[nodiscard]] bool full() const { return full_; }
  void Jitter();
  std::uint64_t Below(std::uint64_t bound);
  UnsyncedChanges& unsynced() { return unsynced_; }

 private:
  const test::TempDirectory root_;
  UnsyncedChanges unsynced_;
  std::atomic<std::uint64_t> jitter_{0};
  std::atomic<bool> full_{false};
  absl::Mutex mu_;
  Rng rng_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<const Policy> policy_ ABSL_GUARDED_BY(mu_);  // Shared with calls in flight.
  const std::unique_ptr<rocksdb::Env> env_;
};

}  // namespace cairn::kv::stress
