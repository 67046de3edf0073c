#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <memory>
#include <string>

#include "jepsen/history/operation.h"
#include "raft/base/unique_fd.h"

namespace cairn::jepsen {

// Writes history.jsonl during a run.
//
// Write() is thread-safe. Lines are written in chunks, so those of different threads may be reordered;
// readers use the timestamps. The first I/O error is kept, and Close() returns it.
class HistoryWriter {
 public:
  // Creates or truncates the file, and writes the header.
  static absl::StatusOr<std::unique_ptr<HistoryWriter>> Create(const std::string& path, const Header& header);
  HistoryWriter(const HistoryWriter&) = delete;
  HistoryWriter& operator=(const HistoryWriter&) = delete;
  // Closes the file and ignores errors. Call Close() first to see them.
  ~HistoryWriter();

  void Write(const Operation& operation);

  // Flushes and closes the file. REQUIRES: no concurrent or later Write().
  absl::Status Close();

 private:
  HistoryWriter(int file, std::string path) : file_(file), path_(std::move(path)) {}

  void WriteChunk(const std::string& chunk);

  UniqueFd file_;
  const std::string path_;
  absl::Mutex mu_;
  std::string waiting_ ABSL_GUARDED_BY(mu_);  // Whole lines.
  absl::Status status_ ABSL_GUARDED_BY(mu_);  // The first error.
};

}  // namespace cairn::jepsen
