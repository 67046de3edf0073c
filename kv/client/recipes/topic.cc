#include "kv/client/recipes/topic.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "kv/client/recipes/transaction.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::client::recipes {

absl::StatusOr<Topic> Topic::Open(Client& client, std::string_view name, const TopicOptions& options) {
  if (name.empty()) return absl::InvalidArgumentError("the topic name is empty");
  if (options.partitions < 1 || options.partitions > 256)
    return absl::InvalidArgumentError("partitions must be 1 to 256");
  if (options.retention < 1) return absl::InvalidArgumentError("retention must be at least one message");
  Topic topic(client, options.prefix + EscapeName(name) + "/", options);
  const std::string key = topic.root_ + "config";
  const std::string wanted = fmt::format("partitions={} retention={}", options.partitions, options.retention);
  const auto create = [&]() -> absl::StatusOr<bool> {
    CAIRN_ASSIGN_OR_RETURN(const ReadSet found, ReadSet::Read(client, {GetOp(key)}, options.call));
    if (found.At(key).value() == wanted) return true;
    if (found.Has(key)) {
      return absl::FailedPreconditionError(
          fmt::format("topic {} exists with {}, not {}", name, found.At(key).value(), wanted));
    }
    const GuardedWrite write{.guards = {found.Unchanged(key)}, .ops = {PutOp(key, wanted)}};
    CAIRN_ASSIGN_OR_RETURN(const auto response, TryWrite(client, write, options.call));
    return response.has_value();
  };
  CAIRN_RETURN_IF_ERROR(RetryConflicts(options.call, create));
  return topic;
}

int Topic::PartitionOf(std::string_view key) const {
  return static_cast<int>(Checksum(key) % static_cast<std::uint64_t>(partitions()));
}

absl::StatusOr<Published> Topic::Publish(int partition, const std::vector<std::string>& values,
                                         const pb::TxnRequest& txn) const {
  CAIRN_RETURN_IF_ERROR(CheckPartition(partition));
  const std::int64_t most = std::min<std::int64_t>(kPublishMax, options_.retention);
  if (values.empty() || std::ssize(values) > most) {
    return absl::InvalidArgumentError(
        fmt::format("publish 1 to {} messages at once, not {}", most, values.size()));
  }
  const std::string end_key = EndKey(partition);
  Published published;
  const auto append = [&]() -> absl::StatusOr<bool> {
    CAIRN_ASSIGN_OR_RETURN(const ReadSet found, ReadSet::Read(*client_, {GetOp(end_key)}, options_.call));
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t offset, found.Number(end_key));
    GuardedWrite write{.guards = {found.Unchanged(end_key)}};
    std::int64_t end = offset;
    for (const std::string& value : values) write.ops.push_back(PutOp(MessageKey(partition, end++), value));
    write.ops.push_back(PutOp(end_key, std::to_string(end)));
    if (FirstRetained(end) > 0) {
      // Not from offset 0: the server would step over every earlier tombstone.
      write.ops.push_back(
          DeleteOp(MessageKey(partition, FirstRetained(offset)), MessageKey(partition, FirstRetained(end))));
    }
    CAIRN_ASSIGN_OR_RETURN(auto response, TryWrite(*client_, write, options_.call, txn));
    if (!response) return false;
    if (response->succeeded()) published.offset = offset;
    published.response = *std::move(response);
    return true;
  };
  CAIRN_RETURN_IF_ERROR(RetryConflicts(options_.call, append));
  return published;
}

absl::StatusOr<std::vector<Message>> Topic::Read(int partition, std::int64_t offset, int limit) const {
  return ReadAt(partition, offset, limit, /*revision=*/0);
}

absl::StatusOr<std::vector<Message>> Topic::ReadRetained(int partition, std::int64_t offset,
                                                         int limit) const {
  absl::StatusOr<std::vector<Message>> messages = Read(partition, offset, limit);
  if (!absl::IsOutOfRange(messages.status())) return messages;
  const auto read_oldest = [&]() -> absl::StatusOr<bool> {
    CAIRN_ASSIGN_OR_RETURN(const ReadSet found,
                           ReadSet::Read(*client_, {GetOp(EndKey(partition))}, options_.call));
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t end, found.Number(EndKey(partition)));
    messages = ReadAt(partition, FirstRetained(end), limit, found.revision());
    return !absl::IsOutOfRange(messages.status());  // OutOfRange: the revision was just compacted.
  };
  CAIRN_RETURN_IF_ERROR(RetryConflicts(options_.call, read_oldest));
  return messages;
}

absl::StatusOr<std::vector<Message>> Topic::ReadAt(int partition, std::int64_t offset, int limit,
                                                   std::int64_t revision) const {
  CAIRN_RETURN_IF_ERROR(CheckPartition(partition));
  if (limit < 1 || limit > kReadMax) {
    return absl::InvalidArgumentError(fmt::format("read 1 to {} messages at once, not {}", kReadMax, limit));
  }
  if (offset < 0 || offset > std::numeric_limits<std::int64_t>::max() - limit) {
    return absl::InvalidArgumentError(fmt::format("{} is not a valid offset", offset));
  }
  std::int64_t count = limit;
  const auto read_batch = [&] {
    // The range ends with the batch. With a limit, etcd would count the whole backlog on every read, and
    // cairn on the first.
    std::vector<pb::RequestOp> reads = {
        GetOp(EndKey(partition)),
        GetOp(MessageKey(partition, offset), MessageKey(partition, offset + count))};
    for (pb::RequestOp& read : reads) read.mutable_request_range()->set_revision(revision);
    return ReadSet::Read(*client_, reads, options_.call);
  };
  absl::StatusOr<ReadSet> batch = read_batch();
  while (HalveIfTooLarge(batch.status(), count)) batch = read_batch();
  CAIRN_ASSIGN_OR_RETURN(const ReadSet found, std::move(batch));
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t end, found.Number(EndKey(partition)));
  if (offset < FirstRetained(end)) {
    return absl::OutOfRangeError(
        fmt::format("offset {} of partition {} was evicted; the oldest retained is {}", offset, partition,
                    FirstRetained(end)));
  }
  if (offset > end) {
    return absl::InvalidArgumentError(
        fmt::format("offset {} is past the end of partition {}, which is {}", offset, partition, end));
  }
  std::vector<Message> messages;
  for (std::int64_t at = offset; at < std::min(end, offset + count); ++at) {
    const std::string key = MessageKey(partition, at);
    if (!found.Has(key)) return absl::DataLossError(fmt::format("message {} is missing", key));
    messages.push_back({.offset = at, .value = found.At(key).value()});
  }
  return messages;
}

absl::StatusOr<OffsetRange> Topic::Offsets(int partition) const {
  CAIRN_RETURN_IF_ERROR(CheckPartition(partition));
  CAIRN_ASSIGN_OR_RETURN(const ReadSet found,
                         ReadSet::Read(*client_, {GetOp(EndKey(partition))}, options_.call));
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t end, found.Number(EndKey(partition)));
  return OffsetRange{.first = FirstRetained(end), .end = end};
}

absl::Status Topic::CheckPartition(int partition) const {
  if (partition >= 0 && partition < partitions()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("no partition {}: the topic has 0 to {}", partition, partitions() - 1));
}

std::int64_t Topic::FirstRetained(std::int64_t end) const {
  return std::max<std::int64_t>(0, end - options_.retention);
}

std::string Topic::EndKey(int partition) const {
  return fmt::format("{}end/{:03}", StatePrefix(), partition);
}

std::string Topic::MessageKey(int partition, std::int64_t offset) const {
  return NumberedKey(fmt::format("{}messages/{:03}/", root_, partition), offset);
}

}  // namespace cairn::kv::client::recipes
