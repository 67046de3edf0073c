#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/base/rng.h"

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

  // Keeps a random prefix of each file's unsynced bytes and of each directory's unsynced names.
  // REQUIRES: no file is open.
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

}  // namespace cairn::kv::stress
