#include "kv/telemetry/trace/request.h"

#include <algorithm>

namespace cairn::kv::trace {

Breakdown BreakdownOf(const TracedRequest& request, const raft::EntryTimeline& timeline) {
  using raft::EntryTimeline;
  const RequestMilestones& progress = request.progress;
  Time cursor = request.began;
  const auto until = [&](Time time) {
    const Time from = cursor;
    cursor = std::clamp(time, from, request.ended);
    return cursor - from;
  };
  Breakdown parts;
  const auto add_stages_of = [&](raft::Index index) {
    // A stage may end after the response: other members can form the quorum, and a batch responds as it goes.
    const auto at = [&](EntryTimeline::Stage stage) {
      return timeline.Find(stage, index).value_or(request.ended);
    };
    if (const auto appended = timeline.Find(EntryTimeline::kAppended, index)) {
      parts.queue += until(*appended);
      parts.fsync = until(std::min(at(EntryTimeline::kSynced), at(EntryTimeline::kCommitted)));
    }
    parts.quorum += until(at(EntryTimeline::kCommitted));
    parts.apply = until(at(EntryTimeline::kApplying));
    parts.execution = until(at(EntryTimeline::kApplied));
    parts.apply += parts.execution;
  };

  if (progress.confirmed) parts.quorum = until(*progress.confirmed);
  if (progress.resumed) parts.queue = until(*progress.resumed);
  if (progress.submitted) parts.other = until(*progress.submitted);
  if (!progress.proposed) {
    if (request.reads_keys) parts.execution = parts.read = until(request.ended);
  } else if (!progress.index) {
    // A failed write has no index, but cannot be ahead of the first entry appended since it was proposed.
    const auto earliest = timeline.FirstSince(EntryTimeline::kAppended, cursor);
    if (!earliest || request.code == absl::StatusCode::kResourceExhausted) {
      parts.queue += until(request.ended);
    } else if (!timeline.Find(EntryTimeline::kApplied, *earliest)) {
      add_stages_of(*earliest);
    }
  } else if (timeline.Find(EntryTimeline::kCommitted, *progress.index)) {
    add_stages_of(*progress.index);
  }
  parts.other += until(request.ended);
  return parts;
}

}  // namespace cairn::kv::trace
