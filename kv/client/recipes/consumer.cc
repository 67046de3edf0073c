#include "kv/client/recipes/consumer.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/client/recipes/waiting.h"
#include "raft/base/status.h"

namespace cairn::kv::client::recipes {

Consumer::Consumer(Topic topic, std::string_view group, const ConsumerOptions& options)
    : topic_(std::move(topic)),
      options_(options),
      members_prefix_(fmt::format("{}members/{}/", topic_.StatePrefix(), EscapeName(group))),
      offsets_prefix_(fmt::format("{}offsets/{}/", topic_.root_, EscapeName(group))),
      session_(client(), {.ttl = options.ttl, .call = call()}) {}

absl::StatusOr<std::optional<Batch>> Consumer::Poll(const WaitOptions& options) {
  const Wait wait(options);
  const std::string state = topic_.StatePrefix();
  const auto relevant = [&](const std::string& key) {
    return key.starts_with(members_prefix_) ||
           std::ranges::any_of(assigned_, [&](int partition) { return key == topic_.EndKey(partition); });
  };
  while (!options.cancel.stop_requested()) {
    CAIRN_ASSIGN_OR_RETURN(const ReadSet group, Rebalance());
    CAIRN_ASSIGN_OR_RETURN(std::optional<Batch> batch, NextBatch(group));
    if (batch) return batch;
    const WatchOptions watch{
        .key = state, .range_end = PrefixEnd(state), .start_revision = group.revision() + 1};
    CAIRN_ASSIGN_OR_RETURN(const bool again,
                           WaitForChange(client(), watch, wait, std::chrono::seconds(2), relevant));
    if (!again) return std::nullopt;
  }
  return wait.WhyToStop();
}

absl::StatusOr<ReadSet> Consumer::ReadGroup() const {
  const pb::RequestOp ends = GetOp(topic_.EndKey(0), topic_.EndKey(topic_.partitions()));
  return ReadSet::Read(client(), {GetPrefixOp(members_prefix_), GetPrefixOp(offsets_prefix_), ends}, call());
}

absl::StatusOr<ReadSet> Consumer::Rebalance() {
  ReadSet group;
  const auto join = [&]() -> absl::StatusOr<bool> {
    CAIRN_ASSIGN_OR_RETURN(const Session* const session, session_.Get());
    member_ = fmt::format("{:x}", session->lease());
    CAIRN_ASSIGN_OR_RETURN(group, ReadGroup());
    if (group.Has(members_prefix_ + member_)) return true;
    absl::Status put = client()
                           .kv()
                           .Put(PutOp(members_prefix_ + member_, "", session->lease()).request_put(), call())
                           .status();
    session_.OnError(put);
    if (put.ok() || absl::IsNotFound(put)) return false;
    return put;
  };
  CAIRN_RETURN_IF_ERROR(RetryConflicts(call(), join));
  // The assignment is a function of the member list, so no member waits for another to give up a partition.
  const std::vector<std::string> members = group.NamesBelow(members_prefix_);
  assigned_.clear();
  for (int partition = 0; partition < topic_.partitions(); ++partition) {
    if (members[partition % members.size()] == member_) assigned_.push_back(partition);
  }
  return group;
}

absl::StatusOr<std::optional<Batch>> Consumer::NextBatch(const ReadSet& group) {
  for (std::size_t tried = 0; tried < assigned_.size(); ++tried) {
    const int partition = assigned_[turn_++ % assigned_.size()];
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t offset, group.Number(OffsetKey(partition)));
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t end, group.Number(topic_.EndKey(partition)));
    if (offset == end) continue;
    Batch batch{.partition = partition,
                .fence = {group.Unchanged(members_prefix_ + member_), group.Unchanged(OffsetKey(partition))}};
    CAIRN_ASSIGN_OR_RETURN(batch.messages, options_.skip_evicted
                                               ? topic_.ReadRetained(partition, offset, options_.batch_max)
                                               : topic_.Read(partition, offset, options_.batch_max));
    if (batch.messages.empty()) continue;  // The topic was deleted between the two reads.
    batch.skipped = batch.messages.front().offset - offset;
    return batch;
  }
  return std::nullopt;
}

absl::StatusOr<pb::TxnResponse> Consumer::Commit(const Batch& batch, const pb::TxnRequest& txn) {
  const std::string key = OffsetKey(batch.partition);
  if (batch.messages.empty() || batch.fence.empty() || batch.fence.back().key() != key) {
    return absl::InvalidArgumentError("the batch is empty or was not polled by this group");
  }
  const GuardedWrite write{.guards = batch.fence,
                           .ops = {PutOp(key, std::to_string(batch.messages.back().offset + 1))}};
  CAIRN_ASSIGN_OR_RETURN(auto response, TryWrite(client(), write, call(), txn));
  if (response) return *std::move(response);
  return absl::AbortedError(fmt::format(
      "the offset of partition {} has moved or the consumer's lease has ended; poll again", batch.partition));
}

absl::Status Consumer::Seek(int partition, std::int64_t offset) {
  CAIRN_RETURN_IF_ERROR(topic_.Read(partition, offset, 1).status());
  return client()
      .kv()
      .Put(PutOp(OffsetKey(partition), std::to_string(offset)).request_put(), call())
      .status();
}

absl::Status Consumer::Leave() {
  assigned_.clear();
  return session_.Close();
}

std::string Consumer::OffsetKey(int partition) const {
  return fmt::format("{}{:03}", offsets_prefix_, partition);
}

}  // namespace cairn::kv::client::recipes
