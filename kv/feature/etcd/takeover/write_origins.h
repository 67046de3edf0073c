#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <optional>
#include <vector>

#include "kv/model/revision.h"

namespace cairn::kv::etcd::takeover {

// Remembers which of etcd's recent puts this member has not forwarded. It leaves out any that it is unsure
// of, so that no cut-over is rejected for cairn's own writes. Thread-safe.
class WriteOrigins {
 public:
  using Time = std::chrono::steady_clock::time_point;

  static constexpr std::chrono::seconds kWindow{10};

  // The first call names etcd's revision. An earlier process of this member may have forwarded those up to
  // it.
  void Start(Revision current);
  // To be called for each revision, in order.
  void OnApplied(Revision revision, bool has_put, Time now);

  // Each forwarded write lies between BeginWrite() and one of the other two, which get its result.
  [[nodiscard]] Revision BeginWrite();
  void EndWrite(Revision begun, std::optional<Revision> put);  // `put` is unset if it put no key.
  void EndWriteWithoutOutcome(Revision begun, Time now);

  // Ascending, and from within the window.
  [[nodiscard]] std::vector<Revision> Unforwarded(Time now) const;

 private:
  mutable absl::Mutex mu_;
  std::optional<Revision> started_at_ ABSL_GUARDED_BY(mu_);
  Revision applied_ ABSL_GUARDED_BY(mu_);
  absl::btree_map<Revision, Time> unforwarded_ ABSL_GUARDED_BY(mu_);
  absl::btree_set<Revision> forwarded_ ABSL_GUARDED_BY(mu_);  // Invariant: all are above `applied_`.
  // For each write in flight, `applied_` at its start. Any later revision may turn out to be its own.
  absl::btree_multiset<Revision> in_flight_ ABSL_GUARDED_BY(mu_);
  Time unsure_until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::etcd::takeover
