#include "kv/watch/catch_up.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// The granularity of charges, which avoids updating the shared budget for every event.
constexpr std::size_t kChargeStep = 1 << 20;

bool Matches(const WatcherState& watcher, const Event& event) {
  return (event.deletion ? watcher.deletions : watcher.puts) && watcher.group->range.Contains(event.key);
}

// Reads a lagging watcher's next events from the store. The result has every event of `range` from
// `scan.from` up to its `end`, where the watcher continues: an `end` that is too high would lose events, and
// one that is too low would repeat them. If a compaction has passed `scan.from`, the error cancels the watch.
// Continuing at the compact revision instead would hide the gap from the client.
//
// Events outside `range` count towards the limits too; otherwise a scan for a rare key would be unbounded.
absl::StatusOr<WatchScan> FromHistory(const WatchScan& scan, const KeyRange& range, Reader& reader,
                                      const WatchScanLimits& limits) {
  WatchScan read{.from = scan.from};
  const Revision readable = reader.current_revision();
  CAIRN_ASSIGN_OR_RETURN(HistoryChunk chunk, reader.ReadHistory(scan.from, &range,
                                                                {.revisions = limits.revisions,
                                                                 .bytes = limits.bytes,
                                                                 .revision_bytes = limits.fragment_bytes,
                                                                 .shares_scans = true}));
  // At the end of the history, `next` may be any future revision. Only the revisions that were readable
  // before the call are certainly covered.
  read.end = std::min(chunk.next, std::max(RevisionId{.main = Next(readable)}, scan.from));
  for (std::shared_ptr<const RevisionEvents>& events : chunk.revisions) {
    const bool whole = events->revision < chunk.next.main;
    read.end = std::max(read.end, whole ? RevisionId{.main = Next(events->revision)} : chunk.next);
    // Not cached: each lagging watcher reads the history itself.
    read.parts.push_back({.slot = std::make_shared<RevisionSlot>(std::move(events), nullptr)});
  }
  CAIRN_ASSERT(read.end > scan.from, "reading the history made no progress: from={}.{} end={}.{}",
               scan.from.main, scan.from.sub, read.end.main, read.end.sub);
  return read;
}

bool EndsBefore(const WatchResponseBuilder& builder, Revision revision, const WatchScanLimits& limits) {
  if (!builder.newest() || *builder.newest() == revision) return false;
  return builder.header() || builder.spilled().events > 0 || builder.revisions() >= limits.revisions ||
         builder.bytes() >= limits.bytes;
}

// Handles a scan that stopped inside `revision`, at next().
WatchScanResult StopInside(WatchResponseBuilder& builder, Revision revision) {
  if (builder.newest() != revision) return WatchScanResult::kComplete;  // No event of it is selected yet.
  if (builder.watcher().fragment || !builder.has_earlier_revisions()) return WatchScanResult::kUnfinished;
  builder.DropNewestRevision();
  return WatchScanResult::kComplete;
}

bool MaybeCharge(WatchResponseBuilder& builder) {
  return builder.charge().MaybeRaiseTo((builder.held_bytes() / kChargeStep + 1) * kChargeStep);
}

bool MaybeKeepInMemory(WatchResponseBuilder& builder, const WatchScanLimits& limits) {
  const std::size_t held = builder.held_bytes();
  if (builder.bytes() > limits.response_bytes) return false;
  if (held <= limits.fragment_bytes) return true;
  return builder.spilled().events == 0 && held <= limits.memory_bytes && MaybeCharge(builder);
}

// Spills a response of one revision. Without disk space it may use the hub's whole response budget.
absl::Status KeepInFile(WatchResponseBuilder& builder, const WatchScanLimits& limits) {
  if (builder.bytes() > limits.response_bytes) {
    const Revision revision = *builder.newest();
    return absl::ResourceExhaustedError(fmt::format(
        "etcdserver: the events of revision {} exceed {} bytes; watch with fragments, or from revision {} on",
        revision, limits.response_bytes, Next(revision)));
  }
  if (builder.Spill(limits.files).ok() || MaybeCharge(builder)) return absl::OkStatus();
  return builder.spill_failure();
}

absl::StatusOr<WatchScanResult> SelectEvents(WatchResponseBuilder& builder, const WatchScan& scan,
                                             Reader& reader, const WatchScanLimits& limits) {
  const WatcherState& watcher = builder.watcher();
  std::size_t added = 0;
  for (const WatchScan::Part& part : scan.parts) {
    const Revision revision = part.slot->revision();
    if (EndsBefore(builder, revision, limits)) {
      builder.AdvanceTo({.main = revision});
      return WatchScanResult::kComplete;
    }
    const std::span<const Event> events = part.slot->events();
    for (std::size_t i = part.first; i < events.size() && i <= part.last; ++i) {
      if (!Matches(watcher, events[i])) continue;
      if (!watcher.fragment && added >= limits.fragment_bytes) {
        CAIRN_PROBE("watch_large_response_takes_turns");
        builder.AdvanceTo(events[i].id);
        return StopInside(builder, revision);
      }
      SelectedEvent event{.event = &events[i]};
      if (watcher.previous_records) {
        CAIRN_ASSIGN_OR_RETURN(event.previous_record, part.slot->PreviousRecord(reader, i));
      }
      const std::size_t bytes = EncodedSize(event);
      if (watcher.fragment && !builder.selected().events.empty() &&
          kResponseOverhead + builder.bytes() + bytes >= limits.fragment_bytes) {
        const bool same_revision = builder.newest() == revision;
        builder.AdvanceTo(same_revision ? events[i].id : RevisionId{.main = revision});
        return same_revision ? WatchScanResult::kFragment : WatchScanResult::kComplete;
      }
      builder.Add(part.slot, std::move(event), bytes);
      added += bytes;
      if (watcher.fragment || MaybeKeepInMemory(builder, limits)) continue;
      if (builder.has_earlier_revisions()) {
        builder.DropNewestRevision();  // Send the earlier revisions first.
        return WatchScanResult::kComplete;
      }
      CAIRN_RETURN_IF_ERROR(KeepInFile(builder, limits));
    }
  }
  builder.AdvanceTo(scan.end);
  return scan.end.sub > 0 ? StopInside(builder, scan.end.main) : WatchScanResult::kComplete;
}

}  // namespace

absl::StatusOr<WatchScanResult> ExtendResponse(WatchResponseBuilder& builder, const WatchScan& scan,
                                               Reader& reader, const WatchScanLimits& limits) {
  if (!scan.parts.empty()) return SelectEvents(builder, scan, reader, limits);
  CAIRN_ASSIGN_OR_RETURN(const WatchScan read,
                         FromHistory(scan, builder.watcher().group->range, reader, limits));
  return SelectEvents(builder, read, reader, limits);
}

}  // namespace cairn::kv
