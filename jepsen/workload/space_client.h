#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/workload/load_client.h"
#include "jepsen/workload/txn.h"

namespace cairn::jepsen {

struct KeySpan {
  std::string begin;
  std::string end;  // Exclusive.
};

bool IsNoSpace(const absl::Status& status);

// Key spans that may lose keys at any time, to an expiry or a deletion of unknown outcome. Thread-safe.
class DoubtfulSpans {
 public:
  void Add(const KeySpan& span);
  bool Overlaps(const KeySpan& span) const;

 private:
  mutable absl::Mutex mu_;
  std::vector<KeySpan> spans_ ABSL_GUARDED_BY(mu_);
};

// The requests of the space workload to one member. Each is recorded, and each deletion is followed by an
// observation of whether its response was true. Not thread-safe.
class SpaceClient {
 public:
  // `doubtful` must outlive it.
  SpaceClient(const WorkloadContext& context, std::size_t number, DoubtfulSpans& doubtful)
      : load_(context, number), doubtful_(doubtful) {}

  LoadClient& load() { return load_; }

  absl::Status Put(const pb::TxnRequest& puts);
  absl::StatusOr<std::int64_t> Grant(std::chrono::seconds ttl);
  absl::StatusOr<pb::RangeResponse> Count(const KeySpan& span);
  absl::StatusOr<pb::HashKVResponse> Hash(std::int64_t revision);

  // No other deletion may overlap `span` during these calls, unless it is doubtful.
  absl::Status Delete(const KeySpan& span);
  absl::Status DeleteInTxn(const KeySpan& span);
  // REQUIRES: the keys of `span` are those of the lease.
  absl::Status Revoke(std::int64_t lease, const KeySpan& span);
  // Runs the command, if any, with which a deletion of `span` was rejected. Returns the command's error, or
  // else `result`.
  absl::Status FollowAdvice(const absl::Status& result, const KeySpan& span);

  // Physically, to the current revision. OK if it is compacted already.
  absl::Status Compact();
  absl::Status Defragment();

  // Records a result for the checker of contracts.
  void Observe(std::string_view contract, std::string_view expected, std::string_view value);

 private:
  // `send` returns the response's revision.
  absl::Status Deletion(const std::string& f, const KeySpan& span,
                        absl::FunctionRef<absl::StatusOr<std::int64_t>()> send);
  absl::Status DeleteFirst(KeySpan span, std::int64_t keys);
  void ObserveGone(const KeySpan& span, std::int64_t revision);

  LoadClient load_;
  DoubtfulSpans& doubtful_;
};

}  // namespace cairn::jepsen
