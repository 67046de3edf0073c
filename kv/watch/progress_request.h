#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>

#include "kv/model/revision.h"
#include "kv/watch/hub_state.h"
#include "kv/watch/watcher.h"
#include "raft/base/assert.h"

namespace cairn::kv {

// The progress requests of one stream. Only one is pending at a time, so that its target revision stays
// fixed. Requests that arrive meanwhile share the next response. REQUIRES, for every call: the hub's lock.
class ProgressRequest {
 public:
  // All arguments must outlive it.
  ProgressRequest(HubState& hub, Stream& stream, const WatcherTable& watchers)
      : hub_(hub), stream_(stream), watchers_(watchers) {}

  // A request has arrived at store revision `readable`.
  void Add(Revision readable);
  // Returns the revision to report, if a response is due.
  std::optional<Revision> MaybeFinish();
  // Forgets the pending and postponed requests.
  void Drop() { target_ = postponed_ = std::nullopt; }

  // Called when a watcher with cursor `next` becomes ready, and when it leaves that cursor.
  void AddBlocker(Revision next) {
    if (Covers(next)) ++blockers_;
  }
  void RemoveBlocker(Revision next) {
    if (!Covers(next)) return;
    CAIRN_ASSERT(blockers_ > 0, "no blocker up to {}", *target_);
    --blockers_;
  }
  // Rotates the stream's queue to a watcher that the response waits for.
  void PreferBlocker(WatcherList<&WatcherState::ready_hook>& ready);

  // Call for the header revision of every response that is sent or queued.
  void NoteReported(Revision revision) { reported_ = std::max(reported_, revision); }
  // The highest of those. It is readable, but may be ahead of the feed.
  [[nodiscard]] Revision reported() const { return reported_; }

  // Events above this revision should wait for the response, since sending one makes the target obsolete.
  [[nodiscard]] std::optional<Revision> event_limit() const {
    return holds_later_events_ ? target_ : std::nullopt;
  }
  [[nodiscard]] bool is_ready(Revision fed) const { return target_ && blockers_ == 0 && fed >= *target_; }
  [[nodiscard]] bool awaits_more_than(Revision fed) const { return target_ && fed < *target_; }

 private:
  void Start(Revision readable);
  [[nodiscard]] bool Covers(Revision next) const { return target_ && next <= *target_; }

  HubState& hub_;
  Stream& stream_;
  const WatcherTable& watchers_;
  std::optional<Revision> target_;  // The response waits until all events up to it are fed and sent.
  // Invariant: with a target, the number of watchers that do not wait and whose `next` is not above it.
  std::size_t blockers_ = 0;
  bool holds_later_events_ = false;
  std::optional<Revision> postponed_;  // The store revision at the last request that came meanwhile.
  Revision reported_;
};

}  // namespace cairn::kv
