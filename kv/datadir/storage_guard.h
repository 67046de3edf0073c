#pragma once

#include <absl/status/status.h>

#include <functional>
#include <memory>

#include "kv/datadir/locked_directory.h"
#include "raft/base/unique_fd.h"
#include "raft/thread/thread.h"

namespace cairn::kv {

// Checks a member's paths: before each change to a file by its path, at its own end, and on the thread
// "cairn-storage" at each change of the mounts and once a second. It is the process's files::Observer, so
// only one may exist at a time.
//
// After a replacement, the member's open files are those that a restart will not find, and whatever it writes
// by path lands among another member's files. So `on_replaced` must exit or exec without a flush.
class StorageGuard {
 public:
  StorageGuard(PinnedPaths paths, std::function<void(const absl::Status&)> on_replaced);
  ~StorageGuard();

 private:
  class Checker;
  class FileObserver;

  void Run();

  const std::shared_ptr<Checker> checker_;  // Shared with the threads that are changing a file.
  const UniqueFd mounts_;                   // Invalid without /proc.
  const UniqueFd stop_;
  Thread thread_;
};

}  // namespace cairn::kv
