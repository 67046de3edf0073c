#include "kv/telemetry/log/queued_sink.h"

#include <cstdio>
#include <ctime>
#include <span>
#include <utility>

namespace cairn::kv {
namespace {

// An error, such as a full disk, costs only the one line.
void ReportingErrors(const auto& write) {
  try {
    write();
  } catch (const spdlog::spdlog_ex& error) {
    std::fprintf(stderr, "cairnd: cannot write the log: %s\n", error.what());
  }
}

void WriteBatchTo(spdlog::sinks::sink& output, std::span<const spdlog::details::log_msg_buffer> batch) {
  for (const auto& message : batch) ReportingErrors([&] { output.log(message); });
  ReportingErrors([&] { output.flush(); });
}

}  // namespace

void QueuedSink::SetOutputs(std::vector<spdlog::sink_ptr> outputs) {
  const std::scoped_lock lock(mu_);
  outputs_.swap(outputs);
}

void QueuedSink::log(const spdlog::details::log_msg& message) {
  const std::size_t bytes = sizeof(spdlog::details::log_msg_buffer) + message.payload.size();
  const std::scoped_lock lock(mu_);
  if (!queue_.empty() && queue_bytes_ + bytes > backlog_bytes_) {
    ++dropped_;
    return;
  }
  queue_.emplace_back(message);
  queue_bytes_ += bytes;
  ++lines_queued_;
  arrived_.notify_one();
}

void QueuedSink::Drain(std::chrono::milliseconds timeout) {
  std::unique_lock lock(mu_);
  written_.wait_for(lock, timeout,
                    [this, target = lines_queued_.load()] { return lines_written_ >= target; });
}

void QueuedSink::DrainInSignalHandler() const {
  constexpr timespec kMillisecond{.tv_sec = 0, .tv_nsec = 1'000'000};
  const std::uint64_t target = lines_queued_;
  for (int waited = 0; waited < 100 && lines_written_ < target; ++waited) ::nanosleep(&kMillisecond, nullptr);
}

void QueuedSink::Run(const std::stop_token& stop) {
  std::unique_lock lock(mu_);
  while (arrived_.wait(lock, stop, [this] { return !queue_.empty(); })) {
    std::vector<spdlog::details::log_msg_buffer> batch = std::exchange(queue_, {});
    std::vector<spdlog::sink_ptr> outputs = outputs_;
    const std::uint64_t dropped = std::exchange(dropped_, 0);
    const std::uint64_t lines = lines_queued_;
    queue_bytes_ = 0;
    lock.unlock();
    if (dropped > 0) {
      const std::string loss = describe_loss_(dropped);
      batch.emplace_back(spdlog::details::log_msg("", spdlog::level::warn, loss));
    }
    for (const spdlog::sink_ptr& output : std::exchange(outputs, {})) WriteBatchTo(*output, batch);
    lock.lock();
    lines_written_ = lines;
    written_.notify_all();
  }
}

}  // namespace cairn::kv
