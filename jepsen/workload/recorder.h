#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>

#include "jepsen/history/history_file.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Records the operations of a run's clients, and provides their clock and process IDs. Thread-safe.
class Recorder {
 public:
  // Time starts at construction. `writer` must outlive the recorder.
  explicit Recorder(HistoryWriter& writer) : writer_(writer) {}

  // A recorder that tags operations with `workload`, for a mixed history. `parent` must outlive it.
  Recorder(Recorder& parent, std::string workload)
      : writer_(parent.writer_), began_(parent.began_), parent_(&parent), workload_(std::move(workload)) {}

  Nanoseconds Now() const { return At(std::chrono::steady_clock::now()); }
  // 0 for a time before the run.
  Nanoseconds At(std::chrono::steady_clock::time_point time) const {
    return time < began_ ? 0 : std::chrono::nanoseconds(time - began_).count();
  }

  // Returns an unused process ID.
  std::uint32_t NewProcess() { return parent_ != nullptr ? parent_->NewProcess() : processes_++; }

  void Write(Operation operation);

  struct Counts {
    std::int64_t ok = 0;
    std::int64_t failed = 0;
    std::int64_t unknown = 0;
  };
  Counts counts() const { return {.ok = ok_, .failed = failed_, .unknown = unknown_}; }

 private:
  HistoryWriter& writer_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  Recorder* const parent_ = nullptr;  // If set, operations are forwarded to it.
  const std::string workload_;
  std::atomic<std::uint32_t> processes_ = 0;
  std::atomic<std::int64_t> ok_ = 0;
  std::atomic<std::int64_t> failed_ = 0;
  std::atomic<std::int64_t> unknown_ = 0;
};

}  // namespace cairn::jepsen
