#include "kv/trace/request.h"

#include <algorithm>

namespace cairn::kv::trace {

Breakdown BreakdownOf(const Request& request, const raft::Timeline& timeline) {
  using raft::Timeline;
  const Progress& progress = request.progress;
  Time cursor = request.began;
  const auto until = [&](Time time) {
    const Time from = cursor;
    cursor = std::clamp(time, from, request.ended);
    return cursor - from;
  };
  // A stage may end after the response: other members can form the quorum, and a batch responds as it goes.
  const auto at = [&](Timeline::Stage stage) {
    return timeline.Find(stage, *progress.index).value_or(request.ended);
  };

  Breakdown parts;
  if (progress.confirmed) parts.quorum = until(*progress.confirmed);
  if (progress.resumed) parts.queue = until(*progress.resumed);
  if (progress.submitted) parts.other = until(*progress.submitted);
  if (!progress.proposed) {
    if (request.reads_keys) parts.execution = parts.read = until(request.ended);
  } else if (!progress.index) {
    // Without an index, the stage in which it timed out is not known.
    if (request.code == absl::StatusCode::kResourceExhausted) parts.queue += until(request.ended);
  } else if (const auto committed = timeline.Find(Timeline::kCommitted, *progress.index)) {
    if (const auto appended = timeline.Find(Timeline::kAppended, *progress.index)) {
      parts.queue += until(*appended);
      parts.fsync = until(std::min(at(Timeline::kSynced), *committed));
    }
    parts.quorum += until(*committed);
    parts.apply = until(at(Timeline::kApplying));
    parts.execution = until(at(Timeline::kApplied));
    parts.apply += parts.execution;
  }
  parts.other += until(request.ended);
  return parts;
}

}  // namespace cairn::kv::trace
