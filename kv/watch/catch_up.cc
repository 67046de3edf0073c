#include "kv/watch/catch_up.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// The granularity of charges, which avoids updating the shared budget for every event.
constexpr std::size_t kChargeStep = 1 << 20;

bool Matches(const Watcher& watcher, const Event& event) {
  return (event.deletion ? watcher.deletions : watcher.puts) && watcher.group->range.Contains(event.key);
}

// Reads the parts from the store. Events outside `range` count towards the limits too; otherwise a scan for a
// rare key would be unbounded.
absl::StatusOr<Search> FromHistory(const Search& search, const KeyRange& range, Reader& reader,
                                   const SearchLimits& limits) {
  Search read{.from = search.from};
  const Revision readable = reader.current_revision();
  RevisionId from = search.from;
  if (Sabotaged("skip-what-was-compacted-under-a-watch"))
    from.main = std::max(from.main, reader.compacted_revision());
  CAIRN_ASSIGN_OR_RETURN(HistoryChunk chunk, reader.ReadHistory(from, &range,
                                                                {.revisions = limits.revisions,
                                                                 .bytes = limits.bytes,
                                                                 .revision_bytes = limits.piece_bytes}));
  // At the end of the history, `next` may be any future revision. Only the revisions that were readable
  // before the call are certainly covered.
  read.end = std::min(chunk.next, std::max(RevisionId{.main = Next(readable)}, search.from));
  for (std::shared_ptr<const RevisionEvents>& events : chunk.revisions) {
    const bool whole = events->revision < chunk.next.main;
    read.end = std::max(read.end, whole ? RevisionId{.main = Next(events->revision)} : chunk.next);
    // Not cached: each lagging watcher reads the history itself.
    read.parts.push_back({.slot = std::make_shared<RevisionSlot>(std::move(events), nullptr)});
  }
  if (!read.parts.empty() && Sabotaged("drop-a-watch-event-at-catch-up")) read.parts.pop_back();
  CAIRN_ASSERT(read.end > search.from, "reading the history made no progress: from={}.{} end={}.{}",
               search.from.main, search.from.sub, read.end.main, read.end.sub);
  return read;
}

bool EndsBefore(const Draft& draft, Revision revision, const SearchLimits& limits) {
  if (!draft.newest() || *draft.newest() == revision) return false;
  return draft.header() || draft.spilled().events > 0 || draft.revisions() >= limits.revisions ||
         draft.bytes() >= limits.bytes;
}

// Handles a scan that stopped inside `revision`, at next().
Step StopInside(Draft& draft, Revision revision) {
  if (draft.newest() != revision) return Step::kComplete;  // No event of it is selected yet.
  if (draft.watcher().fragment || !draft.has_earlier_revisions()) return Step::kUnfinished;
  draft.DropNewestRevision();
  return Step::kComplete;
}

bool MaybeCharge(Draft& draft) {
  return draft.charge().MaybeRaiseTo((draft.held_bytes() / kChargeStep + 1) * kChargeStep);
}

bool MaybeKeepInMemory(Draft& draft, const SearchLimits& limits) {
  const std::size_t held = draft.held_bytes();
  if (draft.bytes() > limits.response_bytes) return false;
  if (held <= limits.piece_bytes) return true;
  return draft.spilled().events == 0 && held <= limits.memory_bytes && MaybeCharge(draft);
}

// Spills a response of one revision. Without disk space it may use the hub's whole response budget.
absl::Status KeepInFile(Draft& draft, const SearchLimits& limits) {
  if (draft.bytes() > limits.response_bytes) {
    const Revision revision = *draft.newest();
    return absl::ResourceExhaustedError(fmt::format(
        "etcdserver: the events of revision {} exceed {} bytes; watch with fragments, or from revision {} on",
        revision, limits.response_bytes, Next(revision)));
  }
  if (draft.Spill(limits.files).ok() || MaybeCharge(draft)) return absl::OkStatus();
  return draft.spill_failure();
}

absl::StatusOr<Step> Choose(Draft& draft, const Search& search, Reader& reader, const SearchLimits& limits) {
  const Watcher& watcher = draft.watcher();
  std::size_t added = 0;
  for (const Search::Part& part : search.parts) {
    const Revision revision = part.slot->revision();
    if (EndsBefore(draft, revision, limits)) {
      draft.GoOnAt({.main = revision});
      return Step::kComplete;
    }
    const std::vector<Event>& events = part.slot->events();
    for (std::size_t i = part.first; i < events.size() && i <= part.last; ++i) {
      if (!Matches(watcher, events[i])) continue;
      if (!watcher.fragment && added >= limits.piece_bytes) {
        CAIRN_PROBE("watch_large_response_takes_turns");
        draft.GoOnAt(events[i].id);
        return StopInside(draft, revision);
      }
      ChosenEvent event{.event = &events[i]};
      if (watcher.previous_records) {
        CAIRN_ASSIGN_OR_RETURN(event.previous_record, part.slot->PreviousRecord(reader, i));
      }
      const std::size_t bytes = EncodedSize(event);
      if (watcher.fragment && !draft.chosen().events.empty() &&
          kResponseOverhead + draft.bytes() + bytes >= limits.piece_bytes) {
        const bool more_of_it = draft.newest() == revision;
        draft.GoOnAt(more_of_it ? events[i].id : RevisionId{.main = revision});
        return more_of_it ? Step::kPiece : Step::kComplete;
      }
      if (Sabotaged("tell-an-event-twice")) draft.Add(part.slot, event, bytes);
      draft.Add(part.slot, std::move(event), bytes);
      added += bytes;
      if (watcher.fragment || MaybeKeepInMemory(draft, limits)) continue;
      if (draft.has_earlier_revisions()) {
        draft.DropNewestRevision();  // Send the earlier revisions first.
        return Step::kComplete;
      }
      CAIRN_RETURN_IF_ERROR(KeepInFile(draft, limits));
    }
  }
  draft.GoOnAt(search.end);
  return search.end.sub > 0 ? StopInside(draft, search.end.main) : Step::kComplete;
}

}  // namespace

absl::StatusOr<Step> Extend(Draft& draft, const Search& search, Reader& reader, const SearchLimits& limits) {
  if (!search.parts.empty()) return Choose(draft, search, reader, limits);
  CAIRN_ASSIGN_OR_RETURN(const Search read,
                         FromHistory(search, draft.watcher().group->range, reader, limits));
  return Choose(draft, read, reader, limits);
}

}  // namespace cairn::kv
