#include "kv/client/recipes/worker_pool.h"

#include <absl/memory/memory.h>

#include <algorithm>
#include <exception>

#include "kv/client/recipes/waiting.h"
#include "raft/base/status.h"

namespace cairn::kv::client::recipes {

absl::StatusOr<std::unique_ptr<WorkerPool>> WorkerPool::Start(JobQueue& queue, Handler handler,
                                                              WorkerPoolOptions options) {
  if (!handler) return absl::InvalidArgumentError("the pool has no handler");
  if (options.workers < 1 || options.workers > 256)
    return absl::InvalidArgumentError("workers must be 1 to 256");
  if (options.ttl.count() < 1) return absl::InvalidArgumentError("the TTL must be at least one second");
  if (options.jobs_per_second && !(*options.jobs_per_second >= 1e-6)) {
    return absl::InvalidArgumentError("jobs_per_second must be at least 0.000001");
  }
  return absl::WrapUnique(new WorkerPool(queue, std::move(handler), std::move(options)));
}

WorkerPool::WorkerPool(JobQueue& queue, Handler handler, WorkerPoolOptions options)
    : queue_(queue), handler_(std::move(handler)), options_(std::move(options)), running_(options_.workers) {
  for (int i = 0; i < options_.workers; ++i) threads_.emplace_back([this] { Work(); });
}

WorkerPool::~WorkerPool() { Drain(std::chrono::milliseconds(0)).IgnoreError(); }

absl::Status WorkerPool::Drain(std::chrono::milliseconds timeout) {
  draining_.request_stop();
  {
    const absl::MutexLock lock(&mu_);
    const absl::Condition drained(+[](int* running) { return *running == 0; }, &running_);
    if (mu_.AwaitWithTimeout(drained, absl::FromChrono(Bounded(timeout)))) return absl::OkStatus();
  }
  cancelled_.request_stop();
  return absl::DeadlineExceededError("workers were still busy at the drain timeout and were asked to stop");
}

void WorkerPool::Work() {
  ReopeningSession sessions(queue_.client(), {.ttl = options_.ttl, .call = queue_.options().call});
  for (std::unique_lock turn(turn_, std::defer_lock); !draining_.stop_requested();) {
    // A worker keeps its turn after a failed claim, which may have left a job with its session.
    if (!turn.owns_lock()) turn.lock();
    const absl::Status status = RunNextJob(sessions, turn);
    if (status.ok() || (absl::IsCancelled(status) && draining_.stop_requested())) continue;
    Report(status);
    sessions.OnError(status);
    // The job could not be settled. Ending the lease lets any worker recover it.
    if (!turn.owns_lock()) Report(sessions.Close());
    SleepFor(kRetryPause, draining_.get_token());
  }
  Report(sessions.Close());
  const absl::MutexLock lock(&mu_);
  --running_;
}

absl::Status WorkerPool::RunNextJob(ReopeningSession& sessions, std::unique_lock<std::mutex>& turn) {
  if (!SleepFor(next_claim_ - std::chrono::steady_clock::now(), draining_.get_token()))
    return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const Session* const session, sessions.Get());
  CAIRN_ASSIGN_OR_RETURN(const std::optional<Job> job,
                         queue_.Claim(*session, {.cancel = draining_.get_token()}));
  CAIRN_ASSERT(job.has_value(), "a claim without a timeout returns a job or an error");
  if (options_.jobs_per_second) {
    const auto interval =
        std::chrono::ceil<SteadyTime::duration>(std::chrono::duration<double>(1 / *options_.jobs_per_second));
    const SteadyTime now = std::chrono::steady_clock::now();
    next_claim_ = std::clamp(next_claim_ + interval, now, now + interval);
  }
  turn.unlock();
  return Settle(*job, Handle(*job, *session));
}

absl::StatusOr<pb::TxnRequest> WorkerPool::Handle(const Job& job, const Session& session) {
  std::stop_source stop;
  const std::stop_callback on_cancel(cancelled_.get_token(), [&] { stop.request_stop(); });
  const std::stop_callback on_lost(session.lost(), [&] { stop.request_stop(); });
  if (stop.stop_requested()) return absl::CancelledError("the worker was stopped before the job started");
  try {
    return handler_(job, stop.get_token());
  } catch (const std::exception& error) {
    return absl::InternalError(error.what());
  } catch (...) {
    return absl::InternalError("the handler threw an exception");
  }
}

absl::Status WorkerPool::Settle(const Job& job, absl::StatusOr<pb::TxnRequest> result) {
  absl::Status status = result.status();
  if (result.ok()) {
    result->clear_failure();  // A retry could run it twice.
    status = RetryTransient([&]() -> absl::Status {
      CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response, queue_.Complete(job, *result));
      return response.succeeded() ? absl::OkStatus()
                                  : absl::FailedPreconditionError("the handler's comparisons failed");
    });
    if (status.ok() || absl::IsAlreadyExists(status)) return absl::OkStatus();
  }
  if (cancelled_.stop_requested()) return queue_.Release(job);
  return RetryTransient([&] { return queue_.Fail(job, MessageOf(status)); });
}

absl::Status WorkerPool::RetryTransient(absl::FunctionRef<absl::Status()> call) {
  while (true) {
    absl::Status status = call();
    if (!IsTransient(status) || !SleepFor(kRetryPause, cancelled_.get_token())) return status;
    Report(status);
  }
}

void WorkerPool::Report(const absl::Status& status) const {
  if (!status.ok() && options_.on_error) options_.on_error(status);
}

}  // namespace cairn::kv::client::recipes
