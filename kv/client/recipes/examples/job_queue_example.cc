// Enqueues a job twice. A pool fails its first attempt and completes the second.

#include <iostream>
#include <random>
#include <semaphore>

#include "kv/client/recipes/worker_pool.h"
#include "raft/base/status.h"
#include "run_example.h"

using namespace std::chrono_literals;
using namespace cairn::kv::client;
using namespace cairn::kv::client::recipes;

absl::Status EnqueueAndWork(Client& client) {
  CAIRN_ASSIGN_OR_RETURN(const auto queue, JobQueue::Open(client, "example-mail", {.backoff = 100ms}));
  const std::string id = "welcome-" + std::to_string(std::random_device()());
  for (int i = 0; i < 2; ++i) {
    CAIRN_ASSIGN_OR_RETURN(const Enqueued result, queue->Enqueue(id, "ada"));
    std::cout << (result == Enqueued::kAdded ? "enqueued\n" : "duplicate ignored\n");
  }

  std::counting_semaphore<> sent(0);
  const auto send = [&](const Job& job, const std::stop_token&) -> absl::StatusOr<etcdserverpb::TxnRequest> {
    std::cout << "mail to " << job.payload << ", attempt " << job.attempt << '\n';
    if (job.attempt == 1) return absl::UnavailableError("the mail server is busy");
    if (job.id == id) sent.release();
    etcdserverpb::TxnRequest result;  // Commits only if this worker still holds the job.
    *result.add_success() = PutOp("example/welcomed/" + job.payload, job.id);
    return result;
  };
  CAIRN_ASSIGN_OR_RETURN(const auto pool,
                         WorkerPool::Start(*queue, send, {.workers = 2, .jobs_per_second = 50}));
  if (!sent.try_acquire_for(30s)) return absl::DeadlineExceededError("the job did not run");
  return pool->Drain(10s);
}

int main(int argc, char** argv) { return RunExample(argc, argv, EnqueueAndWork); }
