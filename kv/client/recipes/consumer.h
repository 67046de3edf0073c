#pragma once

#include <optional>
#include <string>
#include <vector>

#include "kv/client/recipes/reopening_session.h"
#include "kv/client/recipes/topic.h"
#include "kv/client/recipes/transaction.h"
#include "kv/client/wait.h"

namespace cairn::kv::client::recipes {

struct ConsumerOptions {
  std::chrono::seconds ttl{10};  // A dead consumer keeps its partitions this long.
  int batch_max = 100;
  bool skip_evicted = false;  // Continue at the oldest retained message instead of returning OutOfRange.
};

struct Batch {
  int partition = 0;
  std::int64_t skipped = 0;             // Evicted messages between the committed offset and this batch.
  std::vector<Message> messages = {};   // Remove messages from the back to commit only the others.
  std::vector<pb::Compare> fence = {};  // The consumer is still a member, and the offset has not moved.
};

// A member of a consumer group (docs/applications/recipes.md). Poll() joins the group, also after a lost
// lease. Not thread-safe. Destruction leaves the lease to expire.
class Consumer {
 public:
  Consumer(Topic topic, std::string_view group, const ConsumerOptions& options = {});

  // Messages from the committed offset of one assigned partition, so they repeat until they are committed.
  // Empty on timeout. OutOfRange if that offset was evicted; the next call goes on with the other partitions.
  absl::StatusOr<std::optional<Batch>> Poll(const WaitOptions& options = {});
  // Moves the offset past the batch, atomically with the success branch of `txn`. Aborted if the fence does
  // not hold. After any error, Poll() continues at the right offset.
  absl::StatusOr<pb::TxnResponse> Commit(const Batch& batch, const pb::TxnRequest& txn = {});
  // Sets the group's offset, to replay or skip messages. Batches in flight can no longer be committed.
  absl::Status Seek(int partition, std::int64_t offset);
  // Hands the partitions over without waiting for the TTL.
  absl::Status Leave();

  // As of the last Poll().
  const std::vector<int>& assigned() const { return assigned_; }

 private:
  Client& client() const { return *topic_.client_; }
  const CallOptions& call() const { return topic_.options_.call; }
  std::string OffsetKey(int partition) const;
  absl::StatusOr<ReadSet> ReadGroup() const;
  // Joins if needed and updates the assignment.
  absl::StatusOr<ReadSet> Rebalance();
  absl::StatusOr<std::optional<Batch>> NextBatch(const ReadSet& group);

  const Topic topic_;
  const ConsumerOptions options_;
  const std::string members_prefix_;
  const std::string offsets_prefix_;
  ReopeningSession session_;
  std::string member_;
  std::vector<int> assigned_;
  std::size_t turn_ = 0;
};

}  // namespace cairn::kv::client::recipes
