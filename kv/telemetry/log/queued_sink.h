#pragma once

#include <spdlog/details/log_msg_buffer.h>
#include <spdlog/sinks/sink.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "raft/thread/thread.h"

namespace cairn::kv {

// Passes lines to other sinks on a thread of its own, so that no caller waits for a slow reader of the log.
// Lines beyond the backlog are dropped, and counted in a later line. spdlog's own asynchronous logger drops
// silently, and cannot be flushed with a timeout. Thread-safe.
class QueuedSink final : public spdlog::sinks::sink {
 public:
  // Returns the text of the line that counts dropped ones.
  using DescribeLoss = std::function<std::string(std::uint64_t lines)>;

  QueuedSink(std::size_t backlog_bytes, DescribeLoss describe_loss)
      : backlog_bytes_(backlog_bytes), describe_loss_(std::move(describe_loss)) {}

  void SetOutputs(std::vector<spdlog::sink_ptr> outputs);
  // Waits until the lines so far are written, for at most `timeout`.
  void Drain(std::chrono::milliseconds timeout);
  void DrainInSignalHandler() const;  // Likewise for 0.1 s, without a lock.

  void log(const spdlog::details::log_msg& message) override;
  // Each batch is flushed, and each output has its own formatter.
  void flush() override {}
  void set_pattern(const std::string& /*pattern*/) override {}
  void set_formatter(std::unique_ptr<spdlog::formatter> /*formatter*/) override {}

 private:
  void Run(const std::stop_token& stop);

  const std::size_t backlog_bytes_;
  const DescribeLoss describe_loss_;
  std::mutex mu_;  // Guards the fields up to the thread.
  std::condition_variable_any arrived_;
  std::condition_variable written_;
  std::vector<spdlog::sink_ptr> outputs_;
  std::vector<spdlog::details::log_msg_buffer> queue_;
  std::size_t queue_bytes_ = 0;
  std::uint64_t dropped_ = 0;  // Since the last batch. Invariant: 0 while the queue is empty.
  std::atomic<std::uint64_t> lines_queued_ = 0;
  std::atomic<std::uint64_t> lines_written_ = 0;
  Thread thread_{"cairn-messages", [this](const std::stop_token& stop) { Run(stop); }};
};

}  // namespace cairn::kv
