#include "kv/client/watch_cursor.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

namespace cairn::kv::client {
namespace {

// 0 for a deletion, as for a key that does not exist.
std::size_t HashOfVersion(const mvccpb::KeyValue& kv) {
  if (kv.version() == 0) return 0;
  return std::hash<std::string_view>()(kv.value()) + static_cast<std::size_t>(kv.mod_revision());
}

}  // namespace

void WatchCursor::Observe(const pb::ResponseHeader& header) {
  seen_ = std::max(seen_, header.revision());
  if (header.cluster_id() != 0) cluster_id_ = header.cluster_id();
}

// A cluster that is founded again with the same settings has the same IDs, but new data directories.
bool WatchCursor::IsOtherCluster(const pb::ResponseHeader& header, const Origin& origin) const {
  if (cluster_id_ != 0 && header.cluster_id() != 0 && header.cluster_id() != cluster_id_) return true;
  if (origin_ == nullptr || origin == nullptr) return false;
  return std::ranges::any_of(origin->incarnations(), [this](const auto& member) {
    const auto known = origin_->incarnations().find(member.first);
    return known != origin_->incarnations().end() && known->second != member.second;
  });
}

std::optional<pb::RangeRequest> WatchCursor::LastEventRequest() const {
  if (last_key_.empty()) return std::nullopt;
  pb::RangeRequest request;
  request.set_key(last_key_);
  request.set_revision(delivered_);
  return request;
}

bool WatchCursor::HasLastEvent(const pb::RangeResponse& response) const {
  return (response.kvs().empty() ? 0 : HashOfVersion(response.kvs(0))) == last_hash_;
}

void WatchCursor::OnCreated(const pb::ResponseHeader& header, Origin origin) {
  Observe(header);
  if (origin != nullptr) origin_ = std::move(origin);
  if (resume_ > 0) return;
  // "From now on" begins after this revision, and keeps that meaning if the stream breaks before any event.
  resume_ = header.revision() + 1;
  delivered_ = header.revision();
}

absl::StatusOr<std::optional<pb::WatchResponse>> WatchCursor::OnResponse(pb::WatchResponse response) {
  Observe(response.header());
  if (fragments_.has_value()) {
    // The pieces of one response are contiguous on the stream.
    for (mvccpb::Event& event : *response.mutable_events()) fragments_->add_events()->Swap(&event);
    fragments_->set_fragment(response.fragment());
    response = *std::exchange(fragments_, std::nullopt);
  }
  if (response.fragment()) {
    fragments_ = std::move(response);
    return std::nullopt;
  }
  if (response.events().empty()) {
    // After a failover, the new member may be behind what the watch has already reported.
    if (response.header().revision() < resume_ - 1) return std::nullopt;
    resume_ = response.header().revision() + 1;
    return response;
  }
  if (absl::Status status = DropDelivered(response); !status.ok()) return status;
  if (response.events().empty()) return std::nullopt;
  // Not the header's revision: while a watch catches up, that is ahead of what the response holds.
  const mvccpb::KeyValue& last = response.events().rbegin()->kv();
  delivered_ = last.mod_revision();
  last_key_ = last.key();
  last_hash_ = HashOfVersion(last);
  resume_ = std::max(resume_, delivered_ + 1);
  response.mutable_header()->set_revision(delivered_);
  return response;
}

absl::Status WatchCursor::DropDelivered(pb::WatchResponse& response) {
  std::int64_t previous = 0;
  int repeated = 0;
  for (const mvccpb::Event& event : response.events()) {
    const std::int64_t revision = event.kv().mod_revision();
    if (revision < previous) {
      return absl::DataLossError(fmt::format(
          "the server sent an event of revision {} after one of revision {}", revision, previous));
    }
    previous = revision;
    if (revision <= delivered_) ++repeated;
  }
  // Events are ordered, so the duplicates come first.
  response.mutable_events()->DeleteSubrange(0, repeated);
  repeated_ += repeated;
  return absl::OkStatus();
}

}  // namespace cairn::kv::client
