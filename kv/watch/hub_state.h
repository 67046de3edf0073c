#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/flat_hash_set.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "kv/store/reader.h"
#include "kv/watch/event_ring.h"
#include "kv/watch/hub_options.h"
#include "kv/watch/range_index.h"
#include "kv/watch/response.h"
#include "kv/watch/watcher.h"
#include "raft/base/rng.h"

namespace cairn::kv {

class Stream;

// The state shared by the hub and its streams. Its lock is never held while reading the store, building a
// response, or calling `wake`.
struct HubState {
  HubState(Reader& with_reader, MemberIdentity with_identity, const HubOptions& with_options)
      : reader(with_reader),
        identity(std::move(with_identity)),
        options(with_options),
        previous_budget(std::make_shared<ByteBudget>(options.previous_bytes)),
        response_budget(std::make_shared<ByteBudget>(options.large_responses_bytes)),
        ring(options.ring_bytes, reader.current_revision()),
        index(options.seed),
        jitter(options.seed) {}

  // Builds a response header. Must not be called under the lock.
  [[nodiscard]] WatchHeader Header(Revision revision) const {
    return {.cluster_id = identity.cluster_id,
            .member_id = identity.member_id,
            .raft_term = identity.raft_term(),
            .leader_id = identity.leader_id(),
            .revision = revision};
  }

  // Whether a watcher at `next` must scan, because its hits or their events were evicted.
  [[nodiscard]] bool IsBehind(const RangeGroup& group, Revision next) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    return next <= group.floor || next < ring.first();
  }
  [[nodiscard]] bool IsBehind(const WatcherState& watcher) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    return IsBehind(*watcher.group, watcher.next);
  }

  // When a stream's next notifications are due, after a tick at `now` has served those that were `due`.
  [[nodiscard]] std::chrono::steady_clock::time_point NextProgressTime(
      std::chrono::steady_clock::time_point due, std::chrono::steady_clock::time_point now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    constexpr std::chrono::milliseconds kTick{100};  // See Hub::Tick().
    // Counting from `now` would round every interval up to whole ticks. A longer delay is not made up for.
    const auto next = std::max(due, now - kTick) + options.progress_interval;
    // Jitter spreads out streams that started together. Less than a tick would only make the gaps uneven.
    const std::chrono::milliseconds max_jitter = options.progress_interval / 10;
    if (max_jitter < kTick) return next;
    return next + std::chrono::milliseconds(jitter.Below(static_cast<std::uint64_t>(max_jitter.count()) + 1));
  }

  Reader& reader;
  const MemberIdentity identity;
  const HubOptions options;
  const std::shared_ptr<ByteBudget> previous_budget;
  const std::shared_ptr<ByteBudget> response_budget;
  SharedLimit watch_limit{options.watch_bytes};
  SpillFiles own_files;
  SpillFiles& files = options.files != nullptr ? *options.files : own_files;

  std::atomic<std::uint64_t> events_sent{0};  // To all watchers together.

  mutable absl::Mutex mu;
  EventRing ring ABSL_GUARDED_BY(mu);  // ring.last() is the hub's revision: everything up to it was fed.
  RangeIndex index ABSL_GUARDED_BY(mu);
  absl::flat_hash_set<Stream*> streams ABSL_GUARDED_BY(mu);
  Rng jitter ABSL_GUARDED_BY(mu);
  // Streams with a progress request for a revision not yet fed.
  std::vector<Stream*> awaiting_revision ABSL_GUARDED_BY(mu);
};

}  // namespace cairn::kv
