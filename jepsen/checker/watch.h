#pragma once

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/event_log.h"

namespace cairn::jepsen {

// Checks etcd's watch guarantees in O(n log n). The reference log is reconstructed from all write responses
// and watch events (event_log.h), so any of them can expose an event that a watch missed. Rules:
//
//   ordered         revisions never decrease
//   unique          no event is delivered twice
//   atomic          all events of a revision arrive in one response
//   complete        no event is skipped
//   resumable       a watch starts exactly at its start revision
//   bookmarks       a progress notification follows all events up to its revision
//   progress        it is not below an earlier event or notification, or the revision at the watch's creation
//   previous value  prev_kv is the key's state before the change
//   is-create       the event shows whether the key existed before
//   filters         only events that match the range and filters are delivered
//   content         the event has the value and revision of the write
Analysis CheckWatches(const WatchHistory& history);

}  // namespace cairn::jepsen
