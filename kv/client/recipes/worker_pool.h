#pragma once

#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "kv/client/recipes/job_queue.h"
#include "kv/client/recipes/reopening_session.h"

namespace cairn::kv::client::recipes {

struct WorkerPoolOptions {
  int workers = 4;                             // 1 to 256. Each has a thread and a session.
  std::optional<double> jobs_per_second = {};  // For the whole pool, with bursts of two.
  std::chrono::seconds ttl{10};                // A dead worker keeps its job this long.
  // Gets the errors of the pool's own calls, on the workers' threads. The pool keeps running.
  std::function<void(const absl::Status&)> on_error = {};
};

// Runs the jobs of a queue, which must outlive it. Thread-safe.
class WorkerPool {
 public:
  // Returns the transaction to commit with the completion. It may be empty, and its failure branch is
  // ignored. An error, an exception or a failed comparison fails the attempt. `stop` is requested when the
  // lease is lost or a drain times out.
  using Handler = std::function<absl::StatusOr<pb::TxnRequest>(const Job& job, const std::stop_token& stop)>;

  static absl::StatusOr<std::unique_ptr<WorkerPool>> Start(JobQueue& queue, Handler handler,
                                                           WorkerPoolOptions options = {});
  // Asks the handlers to stop and waits for them.
  ~WorkerPool();

  // Stops claiming and waits for the running jobs. At the timeout it asks the handlers to stop and returns
  // DeadlineExceeded; a job whose handler then fails is requeued without counting the attempt.
  absl::Status Drain(std::chrono::milliseconds timeout);

 private:
  WorkerPool(JobQueue& queue, Handler handler, WorkerPoolOptions options);
  void Work();
  absl::Status RunNextJob(ReopeningSession& sessions, std::unique_lock<std::mutex>& turn);
  absl::StatusOr<pb::TxnRequest> Handle(const Job& job, const Session& session);
  absl::Status Settle(const Job& job, absl::StatusOr<pb::TxnRequest> result);
  absl::Status RetryTransient(absl::FunctionRef<absl::Status()> call);
  void Report(const absl::Status& status) const;

  JobQueue& queue_;
  const Handler handler_;
  const WorkerPoolOptions options_;
  std::stop_source draining_;
  std::stop_source cancelled_;
  // Held while claiming: concurrent claims would only conflict, and an idle pool needs only one watch.
  std::mutex turn_;
  SteadyTime next_claim_ = {};  // Guarded by turn_.
  absl::Mutex mu_;
  int running_ ABSL_GUARDED_BY(mu_);
  std::vector<std::jthread> threads_;  // Last: they use the other members.
};

}  // namespace cairn::kv::client::recipes
