#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/client/client.h"

namespace cairn::kv::client::recipes {

struct TopicOptions {
  int partitions = 1;                // 1 to 256. Fixed at creation.
  std::int64_t retention = 100'000;  // Messages kept per partition. Fixed at creation.
  std::string prefix = "topics/";
  CallOptions call = {};
};

struct Message {
  std::int64_t offset = 0;
  std::string value = {};
};

struct Published {
  std::optional<std::int64_t> offset = {};  // Of the first message. Empty if the caller's comparisons failed.
  pb::TxnResponse response = {};            // Of the caller's transaction.
};

// A partition holds the offsets [first, end).
struct OffsetRange {
  std::int64_t first = 0;
  std::int64_t end = 0;
};

// Partitioned logs of messages, with consecutive offsets from 0 (docs/applications/recipes.md). A copyable,
// thread-safe handle. The client must outlive it.
class Topic {
 public:
  static constexpr int kPublishMax = 100;
  static constexpr int kReadMax = 10'000;

  // Creates the topic if needed. FailedPrecondition if it exists with other partitions or retention.
  static absl::StatusOr<Topic> Open(Client& client, std::string_view name, const TopicOptions& options = {});

  int partitions() const { return options_.partitions; }
  // The same in every process.
  int PartitionOf(std::string_view key) const;

  // Appends `values` atomically with the success branch of `txn`. If OutcomeOf() an error is unknown, they
  // may still be appended, but never after messages that are published later.
  absl::StatusOr<Published> Publish(int partition, const std::vector<std::string>& values,
                                    const pb::TxnRequest& txn = {}) const;
  // Does not wait: empty at the end. OutOfRange if `offset` was evicted. Returns fewer than `limit` if
  // the response would be too large.
  absl::StatusOr<std::vector<Message>> Read(int partition, std::int64_t offset, int limit = 100) const;
  // The same, but an evicted offset stands for the oldest message. Offsets() and Read() would race with
  // eviction.
  absl::StatusOr<std::vector<Message>> ReadRetained(int partition, std::int64_t offset,
                                                    int limit = 100) const;
  absl::StatusOr<OffsetRange> Offsets(int partition) const;

 private:
  friend class Consumer;

  Topic(Client& client, std::string root, TopicOptions options)
      : client_(&client), root_(std::move(root)), options_(std::move(options)) {}
  // Revision 0 is the current one.
  absl::StatusOr<std::vector<Message>> ReadAt(int partition, std::int64_t offset, int limit,
                                              std::int64_t revision) const;
  absl::Status CheckPartition(int partition) const;
  std::int64_t FirstRetained(std::int64_t end) const;
  // Holds all that wakes a consumer, so that one watch suffices.
  std::string StatePrefix() const { return root_ + "state/"; }
  std::string EndKey(int partition) const;
  std::string MessageKey(int partition, std::int64_t offset) const;

  Client* client_;
  std::string root_;
  TopicOptions options_;
};

}  // namespace cairn::kv::client::recipes
