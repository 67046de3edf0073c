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

// Writes history.jsonl while a run goes on.
//
// Any thread may call Write(). Lines are collected and written some thousand at a time, so those of different
// threads may stand in another order than they were handed in; readers go by the times in them. An error (a
// full disk) is kept: Write() goes on without effect, and Close() returns it.
class HistoryWriter {
 public:
  // Makes the file, or empties it, and writes the header.
  static absl::StatusOr<std::unique_ptr<HistoryWriter>> Create(const std::string& path, const Header& header);
  HistoryWriter(const HistoryWriter&) = delete;
  HistoryWriter& operator=(const HistoryWriter&) = delete;
  // Closes; who wants to know whether all of it was written calls Close() before.
  ~HistoryWriter();

  void Write(const Operation& operation);

  // All that was handed in is in the file when this returns OK. REQUIRES: no Write() under way or later.
  absl::Status Close();

 private:
  HistoryWriter(int file, std::string path) : file_(file), path_(std::move(path)) {}

  void WriteChunk(const std::string& chunk);

  UniqueFd file_;  // -1: closed.
  const std::string path_;
  absl::Mutex mu_;
  std::string waiting_ ABSL_GUARDED_BY(mu_);  // Whole lines.
  absl::Status status_ ABSL_GUARDED_BY(mu_);  // The first error.
};

}  // namespace cairn::jepsen
