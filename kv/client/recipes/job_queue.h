#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/client/recipes/job_keys.h"
#include "kv/client/wait.h"

namespace cairn::kv::client::recipes {

// All users of a queue should pass the same values.
struct JobQueueOptions {
  int max_attempts = 5;                     // 1 to 100. A lost lease counts as a failed attempt.
  std::chrono::milliseconds backoff{1000};  // Before the second attempt; doubles with each further one.
  std::chrono::milliseconds backoff_max{60'000};
  std::chrono::seconds deduplication_window{3600};  // A completed job's ID is remembered at least this long.
  std::string prefix = "queues/";
  CallOptions call = {};
};

struct Job {
  std::string id = {};
  std::string payload = {};
  int attempt = 0;  // From 1.
  std::int64_t lease = 0;
  std::int64_t token = 0;  // Fencing token: the revision of the claim.
};

struct DeadLetter {
  std::int64_t position = 0;
  std::string id = {};
  std::string payload = {};
  std::string error = {};  // Of the last attempt; about 1 KiB of it is kept.
};

enum class Enqueued { kAdded, kDuplicate };

// Jobs that are completed once or dead-lettered (docs/applications/recipes.md). Every call may be repeated
// after an error with an unknown outcome. Thread-safe. The client must outlive it.
class JobQueue {
 public:
  static absl::StatusOr<std::unique_ptr<JobQueue>> Open(Client& client, std::string_view name,
                                                        const JobQueueOptions& options = {});

  // `id` is the idempotency key, of 1 to 1024 bytes.
  absl::StatusOr<Enqueued> Enqueue(const std::string& id, const std::string& payload);

  // Empty on timeout. A session holds one job at a time and gets that job again until it is settled, so use a
  // session per thread. After an error, call again or close the session: it may hold a job.
  absl::StatusOr<std::optional<Job>> Claim(const Session& session, const WaitOptions& options = {});

  // The next three settle a job. They return Aborted, and change nothing, if the claim has ended.
  //
  // Completes the job atomically with the success branch of `txn`; if its comparisons fail, the job stays
  // claimed. AlreadyExists if an earlier call with this claim completed it.
  absl::StatusOr<pb::TxnResponse> Complete(const Job& job, const pb::TxnRequest& txn = {});
  // Schedules a retry, or dead-letters the job after its last attempt.
  absl::Status Fail(const Job& job, std::string_view error);
  // Requeues the job without counting the attempt.
  absl::Status Release(const Job& job);

  // Up to 50, oldest first, from position `from` on. Fewer if they are large; empty at the end.
  absl::StatusOr<std::vector<DeadLetter>> DeadLetters(std::int64_t from = 0);
  // Both take the oldest dead letter and return Aborted for any other. Redrive() requeues it for a first
  // attempt; Discard() deletes it and frees its ID.
  absl::Status Redrive(const DeadLetter& letter);
  absl::Status Discard(const DeadLetter& letter);

  Client& client() const { return client_; }
  const JobQueueOptions& options() const { return options_; }

 private:
  struct Search;
  // Shared by the completion records of a short period.
  struct RecordLease {
    std::int64_t id = 0;
    int uses_left = 0;
    SteadyTime use_until = {};
  };

  JobQueue(Client& client, std::string root, JobQueueOptions options)
      : client_(client), keys_{std::move(root)}, options_(std::move(options)) {}
  absl::StatusOr<ReadSet> Read(const std::vector<pb::RequestOp>& ranges) const;
  // Appends `id` to a list, atomically with `write`. Aborted with `refusal` if one of its guards fails.
  // REQUIRES: the guards were made by ModifiedAt().
  absl::Status Append(int list, const std::string& id, const GuardedWrite& write, const std::string& refusal);
  absl::Status RetryOrDeadLetter(const std::string& id, std::int64_t attempt, std::string_view error,
                                 GuardedWrite write);
  absl::StatusOr<GuardedWrite> EndClaim(const Job& job) const;
  absl::StatusOr<GuardedWrite> PopDeadLetter(const DeadLetter& letter) const;
  absl::Status MaybeRecoverLostClaims();
  absl::StatusOr<Search> TryClaim(std::int64_t lease);
  absl::StatusOr<Search> TakeHead(const ReadSet& counters, int list, const std::string& id,
                                  std::int64_t lease);
  absl::StatusOr<Search> WithPayload(Job job);
  std::chrono::milliseconds BackoffLeft(int attempt, std::int64_t appended_at) const;
  absl::StatusOr<std::int64_t> LeaseForRecord();

  Client& client_;
  const JobKeys keys_;
  const JobQueueOptions options_;
  std::atomic<SteadyTime> next_recovery_{};
  absl::Mutex mu_;
  RecordLease record_lease_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::client::recipes
