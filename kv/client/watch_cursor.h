#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>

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

  // The server confirmed the watch, at `store_revision`.
  void OnCreated(std::int64_t store_revision);

  // Handles events or progress. Returns nullopt for an incomplete or duplicate response, and DataLoss if
  // events are out of order.
  absl::StatusOr<std::optional<pb::WatchResponse>> OnResponse(pb::WatchResponse response);

  // First revision that was not seen yet: a new stream starts here. 0: from now on.
  std::int64_t resume_revision() const { return resume_; }
  std::int64_t repeated_events() const { return repeated_; }

 private:
  absl::Status DropDelivered(pb::WatchResponse& response);

  std::int64_t resume_;     // Invariant: 0, or > delivered_.
  std::int64_t delivered_;  // Events up to this revision were delivered or precede the start.
  std::int64_t repeated_ = 0;
  std::optional<pb::WatchResponse> fragments_;  // The incomplete response so far.
};

}  // namespace cairn::kv::client
