#include "kv/watch/progress_request.h"

#include <utility>

namespace cairn::kv {

void ProgressRequest::Add(Revision readable) {
  if (!target_) return Start(readable);
  postponed_ = std::max(postponed_.value_or(readable), readable);
}

// Chooses the revision of a progress response, which promises that every watch of the stream has received all
// its events up to that revision. Clients resume from there, and Kubernetes serves reads from its cache on
// that promise, so a response that overtook an event would lose it. Each watcher that may still have such an
// event blocks the response until it has passed the target.
//
// As in etcd, the request is dropped if a watch is catching up. A watcher that merely has events ready only
// delays the response.
void ProgressRequest::Start(Revision readable) {
  hub_.mu.AssertHeld();
  const Revision target = std::max({readable, hub_.ring.last(), reported_});
  std::size_t watching = 0;
  std::size_t blockers = 0;
  for (const auto& [id, watcher] : watchers_.all()) {
    if (watcher->group == nullptr) continue;
    ++watching;
    if (watcher->future_start && *watcher->future_start > target) return;
    if (watcher->waiting_hook.is_linked()) continue;
    if (hub_.IsBehind(*watcher)) return;
    if (watcher->next <= target) ++blockers;
  }
  if (watching == 0) return;
  target_ = target;
  blockers_ = blockers;
  holds_later_events_ = true;
  if (awaits_more_than(hub_.ring.last())) hub_.awaiting_revision.push_back(&stream_);
}

// Clients resume from a progress response, so one below an earlier response would repeat events. Such a
// request starts again with a newer target.
std::optional<Revision> ProgressRequest::MaybeFinish() {
  hub_.mu.AssertHeld();
  while (is_ready(hub_.ring.last())) {
    const Revision target = *std::exchange(target_, std::nullopt);
    const std::optional<Revision> postponed = std::exchange(postponed_, std::nullopt);
    const bool obsolete = target < reported_;
    if (obsolete || postponed) Start(postponed.value_or(target));
    if (obsolete) continue;
    NoteReported(target);
    return target;
  }
  return std::nullopt;
}

// Without the rotation, steady writes could make every target obsolete.
void ProgressRequest::PreferBlocker(WatcherList<&WatcherState::ready_hook>& ready) {
  hub_.mu.AssertHeld();
  const std::optional<Revision> limit = event_limit();
  if (!limit) return;
  const auto blocker = std::find_if(ready.begin(), ready.end(), [&limit](const WatcherState& watcher) {
    return !watcher.waiting_hook.is_linked() && watcher.next <= *limit;
  });
  if (blocker == ready.end()) return;
  holds_later_events_ = !hub_.IsBehind(*blocker);  // A catch-up must not stall the others.
  while (holds_later_events_ && ready.begin() != blocker) ready.splice(ready.end(), ready, ready.begin());
}

}  // namespace cairn::kv
