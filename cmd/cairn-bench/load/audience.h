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
#include <thread>
#include <vector>

#include "cmd/cairn-bench/load/busy_share.h"
#include "cmd/cairn-bench/load/load_login.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/load/phase.h"
#include "cmd/cairn-bench/load/tally.h"

namespace cairn::bench {

// Watchers of all keys that a load of puts writes, and how long each event takes to each of them. As with
// etcd's clients, the watchers of a connection share one stream. A put carries its start in its value, so
// the delay has the commit in it. Has a thread of its own; its methods are for one other.
class Audience {
 public:
  // Notes in `value` when its put was due. REQUIRES: it has kStampBytes.
  static void Stamp(std::string& value, Clock::time_point due);

  // Returns when all of options.watchers are created. `phase` outlives the result.
  static absl::StatusOr<std::unique_ptr<Audience>> Gather(
      const LoadOptions& options, std::span<const std::shared_ptr<grpc::Channel>> channels,
      const Phase& phase, LoadLogin* login = nullptr);
  ~Audience();

  // The delays, once every watcher has heard so many measured puts. An error if a watch has ended, or no
  // event has come for options.timeout: delays without the longest ones would flatter the server.
  absl::StatusOr<Tally> Hear(std::int64_t puts);
  // As BusyShare has it, of its thread, from the first measured event until shortly before the last.
  double busy() const { return busy_value_.load(); }

 private:
  struct Stream;

  Audience(const LoadOptions& options, const Phase& phase);
  void Run();
  void OnRead(Stream& stream);
  void NoteBusy(Clock::time_point now);
  void Fail(absl::Status status);
  absl::Status WaitFor(const std::int64_t& count, std::int64_t wanted, std::string_view what)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const LoadOptions options_;
  const Phase& phase_;
  grpc::CompletionQueue queue_;
  std::vector<std::unique_ptr<Stream>> streams_;
  std::thread thread_;
  BusyShare busy_;  // The thread's, as is the next.
  Clock::time_point noted_busy_;
  std::atomic<double> busy_value_ = 0;

  absl::Mutex mu_;
  std::int64_t created_ ABSL_GUARDED_BY(mu_) = 0;
  std::int64_t heard_ ABSL_GUARDED_BY(mu_) = 0;  // Events in `tally_`.
  Tally tally_ ABSL_GUARDED_BY(mu_);
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::bench
