#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "kv/store/generation.h"
#include "kv/store/reader.h"
#include "kv/store/response/response_memory.h"
#include "kv/store/view.h"

namespace cairn::kv {

// Holds the views of cursors between two pieces, so that they can be taken from a client that does not read.
// Such a cursor continues with a new view, or fails if its revision is compacted. Thread-safe.
class IdleViews {
 public:
  void Put(const RangeCursor* owner, View view);
  std::optional<View> Take(const RangeCursor* owner);
  void Clear();

 private:
  absl::Mutex mu_;
  std::map<const RangeCursor*, View> views_ ABSL_GUARDED_BY(mu_);
};

// Implements Reader::OpenRange(). `generation` returns the current generation for each new view. All
// sorting cursors share `memory`.
absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRangeCursor(
    std::function<std::shared_ptr<Generation>()> generation, std::shared_ptr<ByteBudget> memory,
    std::shared_ptr<IdleViews> idle_views, const etcdserverpb::RangeRequest& request,
    const StreamLimits& limits);

}  // namespace cairn::kv
