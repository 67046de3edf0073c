#include "raft/replica/log_retention.h"

#include <algorithm>

#include "raft/base/assert.h"
#include "raft/base/probe.h"

namespace cairn::raft {
namespace {

// Approximate bytes per entry in memory and on disk, excluding the payload.
constexpr std::uint64_t kEntryOverhead = 96;

}  // namespace

LogRetention::LogRetention(const ReplicaOptions& options, const RestoredState& restored,
                           std::optional<Index> flushed)
    : options_(options),
      interval_ticks_(static_cast<std::uint64_t>(options.snapshot_interval / options.tick)),
      first_kept_(restored.base.last.index),
      applied_(restored.applied),
      flushed_(flushed.value_or(restored.applied)) {
  for (const Entry& entry : restored.entries) {
    if (entry.id.index > restored.applied) break;  // The core will report it as committed again.
    Committed(entry);
  }
}

void LogRetention::Committed(const Entry& entry) {
  CAIRN_ASSERT(entry.id.index == Next(last()), "committed={} after={}", entry.id.index, last());
  const std::uint64_t before = total_through_.empty() ? total_before_ : total_through_.back();
  total_through_.push_back(before + entry.payload.size() + kEntryOverhead);
}

bool LogRetention::ShouldFlush(std::uint64_t tick, std::uint64_t unflushed_bytes) const {
  if (flushing_ || applied_ <= flushed_) return false;
  const std::uint64_t entries = applied_.value() - flushed_.value();
  const bool worth_it =
      unflushed_bytes >= options_.snapshot_bytes || tick - last_flush_tick_ >= interval_ticks_;
  if (entries >= options_.snapshot_count && worth_it) return true;
  return BytesBetween(flushed_, applied_) >= options_.max_log_bytes;
}

void LogRetention::Flushed(Index index, std::uint64_t tick) {
  flushing_ = false;
  last_flush_tick_ = tick;
  // A flush that started before a snapshot was installed reports a lower index than the snapshot.
  flushed_ = std::max(flushed_, std::min(index, last()));
}

void LogRetention::Reset(Index index, std::uint64_t tick) {
  total_through_.clear();
  total_before_ = 0;
  first_kept_ = index;
  applied_ = index;
  flushed_ = index;
  flushing_ = false;
  last_flush_tick_ = tick;
  pins_.clear();
}

void LogRetention::Pin(NodeId peer, Index from) { pins_.insert_or_assign(peer, from); }

std::vector<NodeId> LogRetention::OversizedPins() const {
  std::vector<NodeId> oversized;
  for (const auto& [peer, from] : pins_) {
    if (BytesBetween(from, last()) > options_.max_pinned_bytes) oversized.push_back(peer);
  }
  return oversized;
}

bool LogRetention::UpdateFollowerLag(const std::vector<PeerStatus>& peers) {
  const std::uint64_t half = options_.max_pinned_bytes / 2;
  bool far_behind = false;
  lagging_at_.reset();
  for (const PeerStatus& peer : peers) {
    if (!peer.recently_active) continue;
    if (const auto pin = pins_.find(peer.id); pin != pins_.end() && peer.match < pin->second) {
      if (BytesBetween(pin->second, last()) > half) far_behind = true;
      continue;
    }
    if (peer.match < first_kept_ || peer.match >= last()) continue;
    const std::uint64_t lag = BytesBetween(peer.match, last());
    if (lag > options_.max_lag_bytes) far_behind = true;
    if (lag <= half) lagging_at_ = std::min(lagging_at_.value_or(peer.match), peer.match);
  }
  return far_behind;
}

// Decides up to which index the log is deleted. The store has no write-ahead log of its own, so the entries
// above the flushed index are this member's only durable copy of their changes. Releasing one would leave a
// gap between state and log after a crash, which Reconcile() reports as data loss.
//
// The other limits serve progress. The margin and `lagging_at_` spare a slow follower a snapshot. A pin keeps
// the entries after a snapshot in flight, or its receiver would need the next snapshot at once.
std::optional<Index> LogRetention::Release() {
  const Index safe = std::min(flushed_, applied_);
  Index to = std::min(MarginBelow(safe), applied_);
  for (const auto& [peer, from] : pins_) {
    if (from < to) CAIRN_PROBE("replica_log_pinned_for_snapshot");
    to = std::min(to, from);
  }
  if (lagging_at_) to = std::min(to, *lagging_at_);
  if (to <= first_kept_) return std::nullopt;
  CAIRN_ASSERT(to <= safe, "releasing up to {}: flushed={} applied={}", to, flushed_, applied_);
  const auto count = static_cast<std::ptrdiff_t>(to.value() - first_kept_.value());
  total_before_ = TotalThrough(to);
  total_through_.erase(total_through_.begin(), total_through_.begin() + count);
  first_kept_ = to;
  return to;
}

std::uint64_t LogRetention::TotalThrough(Index index) const {
  if (index <= first_kept_) return total_before_;
  CAIRN_ASSERT(index <= last(), "index={} last={}", index, last());
  return total_through_[index.value() - first_kept_.value() - 1];
}

// The lowest index whose successors up to `index` fit into the margin.
Index LogRetention::MarginBelow(Index index) const {
  if (index <= first_kept_) return first_kept_;
  const std::uint64_t span = index.value() - first_kept_.value();
  Index low{span > options_.margin_entries ? index.value() - options_.margin_entries : first_kept_.value()};
  const std::uint64_t through = TotalThrough(index);
  if (through - TotalThrough(low) <= options_.margin_bytes) return low;
  // The totals ascend: find the first that leaves at most margin_bytes after it.
  const auto begin = total_through_.begin();
  const auto found = std::lower_bound(begin, begin + static_cast<std::ptrdiff_t>(span),
                                      through - std::min(through, options_.margin_bytes));
  return std::min(index, Index{first_kept_.value() + 1 + static_cast<std::uint64_t>(found - begin)});
}

}  // namespace cairn::raft
