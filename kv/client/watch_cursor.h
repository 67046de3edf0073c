#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "kv/client/proto.h"

namespace cairn::kv::client {

// A watch's position. Joins fragments, drops duplicates, checks event order and tracks the revision at which
// to resume. No I/O.
//
// Progress notifications advance the resume revision, but not the delivered revision that identifies
// duplicates: etcd before 3.4.25 may report progress ahead of events still in flight.
class WatchCursor {
 public:
  // 0: from now on.
  explicit WatchCursor(std::int64_t start_revision)
      : resume_(start_revision), delivered_(start_revision > 0 ? start_revision - 1 : 0) {}

  // Discards the previous stream's incomplete fragments.
  void OnStreamStart() { fragments_.reset(); }

  // The members of the cluster that a stream has reached. Null if its server does not say, as with etcd.
  using Origin = std::shared_ptr<const v1::WatchOrigin>;

  // The watch continues a read or a stream that had this header.
  void Observe(const pb::ResponseHeader& header);
  // Whether a confirmation comes from a cluster other than the one that the watch has seen.
  [[nodiscard]] bool IsOtherCluster(const pb::ResponseHeader& header, const Origin& origin) const;
  // The highest revision that the cluster has reported. No linearizable read can be below it.
  [[nodiscard]] std::int64_t seen_revision() const { return seen_; }

  // A read of the last event's key at its revision, if there was an event.
  [[nodiscard]] std::optional<pb::RangeRequest> LastEventRequest() const;
  // Whether the response to that request shows that event.
  [[nodiscard]] bool HasLastEvent(const pb::RangeResponse& response) const;

  // The server confirmed the watch.
  void OnCreated(const pb::ResponseHeader& header, Origin origin);

  // Handles events or progress. Returns nullopt for an incomplete or duplicate response, and DataLoss if
  // events are out of order. The header of a result has the last revision that the watch has delivered.
  absl::StatusOr<std::optional<pb::WatchResponse>> OnResponse(pb::WatchResponse response);

  // First revision that was not seen yet: a new stream starts here. 0: from now on.
  std::int64_t resume_revision() const { return resume_; }
  std::int64_t repeated_events() const { return repeated_; }
  [[nodiscard]] bool has_fragments() const { return fragments_.has_value(); }

 private:
  absl::Status DropDelivered(pb::WatchResponse& response);

  std::int64_t resume_;     // Invariant: 0, or > delivered_.
  std::int64_t delivered_;  // Events up to this revision were delivered or precede the start.
  std::int64_t repeated_ = 0;
  std::int64_t seen_ = 0;
  std::uint64_t cluster_id_ = 0;  // 0: unknown. A proxy may leave it out.
  Origin origin_;
  std::string last_key_;  // Of the last event, whose revision is `delivered_`. Empty if there was none.
  std::size_t last_hash_ = 0;
  std::optional<pb::WatchResponse> fragments_;  // The incomplete response so far.
};

}  // namespace cairn::kv::client
