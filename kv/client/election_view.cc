#include "kv/client/election_view.h"

#include "kv/client/queue_place.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

pb::RangeResponse LeaderResponse(const pb::ResponseHeader& header, const mvccpb::KeyValue& kv) {
  pb::RangeResponse leader;
  *leader.mutable_header() = header;
  *leader.add_kvs() = kv;
  return leader;
}

// The watch's response may hold later events, which a watch from its revision would miss.
pb::RangeResponse LeaderResponse(const pb::ResponseHeader& header, const mvccpb::Event& event) {
  pb::RangeResponse leader = LeaderResponse(header, event.kv());
  leader.mutable_header()->set_revision(event.kv().mod_revision());
  return leader;
}

}  // namespace

absl::StatusOr<pb::RangeResponse> ElectionView::Leader(const CallOptions& options) const {
  CAIRN_ASSIGN_OR_RETURN(pb::RangeResponse front, client_.kv().Get(FrontOfQueue(name_), options));
  if (front.kvs().empty()) return absl::NotFoundError("election: no leader");
  return front;
}

absl::Status ElectionView::Observe(OnLeader on_leader, const WaitOptions& options) const {
  return Observe(on_leader, [](const pb::ResponseHeader&) { return absl::OkStatus(); }, options);
}

absl::Status ElectionView::Observe(OnLeader on_leader, OnVacancy on_vacancy,
                                   const WaitOptions& options) const {
  const Wait wait(options);
  bool was_vacant = false;
  while (true) {
    CAIRN_RETURN_IF_ERROR(wait.WhyToStop());
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse front, client_.kv().Get(FrontOfQueue(name_), wait.call()));
    pb::RangeResponse leader;
    if (front.kvs().empty()) {
      if (!std::exchange(was_vacant, true)) CAIRN_RETURN_IF_ERROR(on_vacancy(front.header()));
      CAIRN_ASSIGN_OR_RETURN(leader, FirstToStand(front.header().revision() + 1, wait));
      if (leader.kvs().empty()) continue;
    } else {
      leader = LeaderResponse(front.header(), front.kvs(0));
    }
    was_vacant = false;
    CAIRN_RETURN_IF_ERROR(on_leader(leader));
    CAIRN_RETURN_IF_ERROR(Follow(leader.kvs(0).key(), leader.header().revision() + 1, wait, on_leader));
  }
}

absl::StatusOr<pb::RangeResponse> ElectionView::FirstToStand(std::int64_t from, const Wait& wait) const {
  WatchOptions options;
  options.key = QueuePrefix(name_);
  options.range_end = PrefixEnd(options.key);
  options.start_revision = from;
  pb::RangeResponse first;
  const auto on_event = [&](const pb::ResponseHeader& header, const mvccpb::Event& event) {
    if (event.type() == mvccpb::Event::DELETE) return WatchNext::kGoOn;
    first = LeaderResponse(header, event);
    return WatchNext::kDone;
  };
  CAIRN_RETURN_IF_ERROR(WatchUntilDone(client_, std::move(options), wait, on_event));
  return first;
}

absl::Status ElectionView::Follow(const std::string& key, std::int64_t from, const Wait& wait,
                                  OnLeader on_leader) const {
  WatchOptions options;
  options.key = key;
  options.start_revision = from;
  const auto on_event = [&](const pb::ResponseHeader& header,
                            const mvccpb::Event& event) -> absl::StatusOr<WatchNext> {
    if (event.type() == mvccpb::Event::DELETE) return WatchNext::kDone;
    CAIRN_RETURN_IF_ERROR(on_leader(LeaderResponse(header, event)));
    return WatchNext::kGoOn;
  };
  return WatchUntilDone(client_, std::move(options), wait, on_event);
}

}  // namespace cairn::kv::client
