#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "cmd/cairn-bench/load/connections.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/load/load_stats.h"
#include "cmd/cairn-bench/load/load_thread.h"
#include "raft/thread/thread.h"

namespace cairn::bench {

// Watches all keys of a put load and measures event latency at each watcher. As in etcd's client, watchers on
// one connection share a stream. Each value carries its put's start time, so latency includes the commit.
// Runs its own thread; call its methods from one other thread.
class WatcherGroup {
 public:
  // Writes the put's scheduled time into `value`. REQUIRES: value.size() >= kStampBytes.
  static void Stamp(std::string& value, Clock::time_point due);

  // Returns when all of options.watchers are created. `phase` outlives the result.
  static absl::StatusOr<std::unique_ptr<WatcherGroup>> Create(
      const LoadOptions& options, std::span<const std::shared_ptr<grpc::Channel>> channels,
      const Phase& phase, LoadLogin* login = nullptr);
  ~WatcherGroup();

  // Returns the latencies once every watcher has received `puts` measured events. Fails if a watch ends or no
  // event arrives for options.timeout, because partial results would omit the slowest events.
  absl::StatusOr<LoadStats> WaitForEvents(std::int64_t puts);
  // Utilization of the watch thread, from the first measured event until shortly before the last.
  double busy() const { return busy_value_.load(); }

 private:
  struct Stream;

  WatcherGroup(const LoadOptions& options, const Phase& phase);
  void Run();
  void OnRead(Stream& stream);
  void SampleUtilization(Clock::time_point now);
  void Fail(absl::Status status);
  absl::Status WaitFor(const std::int64_t& count, std::int64_t wanted, std::string_view what)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const LoadOptions options_;
  const Phase& phase_;
  grpc::CompletionQueue queue_;
  std::vector<std::unique_ptr<Stream>> streams_;
  Thread thread_;
  ThreadUtilization busy_;  // This and the next: watch thread only.
  Clock::time_point sampled_at_;
  std::atomic<double> busy_value_ = 0;

  absl::Mutex mu_;
  std::int64_t created_ ABSL_GUARDED_BY(mu_) = 0;
  std::int64_t received_ ABSL_GUARDED_BY(mu_) = 0;  // Events in `stats_`.
  LoadStats stats_ ABSL_GUARDED_BY(mu_);
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::bench
