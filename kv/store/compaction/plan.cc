#include "kv/store/compaction/plan.h"

#include <algorithm>
#include <iterator>

#include "raft/base/assert.h"

namespace cairn::kv::compaction {
namespace {

using Obstacle = Status::Obstacle;

// A physical compaction waits about half a second for a short read, or for the engine.
constexpr int kMaxPauses = 25;
constexpr int kMaxPausesOfARequest = 3000;  // A defragmentation waits about a minute for the engine.
constexpr std::uint64_t kFlushesBetweenMerges = 4;
constexpr std::size_t kMaxTotals = 256;

// A scan costs the same however little has died. So it waits until the dead bytes can amount to half of what
// it reads, which makes its cost follow the writes. It does not wait if a caller does, or if the store is so
// close to its limit that dead bytes could be taken for a lack of space.
//
// The live records are not kept in memory, so a goal that has become much tighter needs another scan.
bool IsScanDue(const Facts& facts, const Status& status) {
  const bool is_worth_it = facts.died_bytes >= facts.scan_bytes / 2;
  const bool is_needed = facts.awaited > status.scanned || facts.room.bytes < facts.store_bytes / 4;
  if (status.scanned < status.removed && (is_worth_it || is_needed)) return true;
  const bool tighter =
      (status.dead_bytes > facts.room.bytes / 2 && facts.room.bytes < status.room.bytes / 2) ||
      (facts.room.disk_is_low && !status.room.disk_is_low);
  return status.served < facts.requests || (tighter && status.removed != kNeverCompacted);
}

State AfterRemoving(const Removing& removing, Outcome outcome, const Facts& facts, Status& status) {
  if (outcome != Outcome::kEnded) return removing;
  status.removed = removing.target;
  if (IsScanDue(facts, status)) return Scanning{.requests = facts.requests};
  status.done = status.removed;
  return Idle{};
}

State AfterScanning(const Scanning& scanning, Outcome outcome, Status& status) {
  if (outcome != Outcome::kEnded) return scanning;
  status.scanned = status.removed;
  return Reclaiming{.requests = scanning.requests};
}

// An obstacle is waited for only briefly, and not at all once the next compaction has come. What is left is
// tried again at each tick, so no caller waits for a long read, a backup or free space.
State AfterReclaiming(Reclaiming reclaiming, Outcome outcome, const Facts& facts, Status& status) {
  status.room = facts.room;
  status.tried = facts.ticks;
  status.obstacle = outcome == Outcome::kPinned         ? Obstacle::kPinned
                    : outcome == Outcome::kEngineIsBusy ? Obstacle::kEngineIsBusy
                    : outcome == Outcome::kLacksSpace   ? Obstacle::kLacksSpace
                                                        : Obstacle::kNone;
  if (outcome == Outcome::kWorked) return reclaiming;
  int max_pauses = status.removed < facts.compacted ? 0 : kMaxPauses;
  if (outcome == Outcome::kEngineIsBusy && reclaiming.requests > status.served)
    max_pauses = kMaxPausesOfARequest;
  const bool may_pass = outcome == Outcome::kPinned || outcome == Outcome::kEngineIsBusy;
  if (may_pass && reclaiming.pauses++ < max_pauses) return reclaiming;
  status.done = status.removed;
  status.reclaimed = status.scanned;
  status.served = reclaiming.requests;
  return Idle{};
}

// Reads that are still slow ask for another sweep, so this one may give up.
State AfterSweeping(Sweeping sweeping, Outcome outcome) {
  const bool may_pass = outcome == Outcome::kPinned || outcome == Outcome::kEngineIsBusy;
  if (outcome == Outcome::kWorked || (may_pass && sweeping.pauses++ < kMaxPauses)) return sweeping;
  return Idle{};
}

State AfterMerging(Outcome outcome, const Facts& facts, Status& status) {
  if (outcome == Outcome::kWorked) return Merging{};
  status.merged = facts.flushes;
  return Idle{};
}

void CheckInvariants(const State& state, const Facts& facts, const Status& status) {
  CAIRN_ASSERT(status.reclaimed <= status.scanned && status.scanned <= status.removed &&
                   status.removed <= facts.compacted,
               "reclaimed={} scanned={} removed={} compacted={}", status.reclaimed, status.scanned,
               status.removed, facts.compacted);
  CAIRN_ASSERT(status.reclaimed <= status.done && status.done <= status.removed,
               "reclaimed={} done={} removed={}", status.reclaimed, status.done, status.removed);
  CAIRN_ASSERT(status.served <= facts.requests, "served={} requests={}", status.served, facts.requests);
  if (const auto* removing = std::get_if<Removing>(&state)) {
    CAIRN_ASSERT(status.removed < removing->target && removing->target <= facts.compacted,
                 "removed={} target={} compacted={}", status.removed, removing->target, facts.compacted);
  }
}

}  // namespace

// The short jobs come first, and each needs a new reason to run again. So compactions that follow each other
// closely cannot keep them waiting, nor they a compaction.
State Choose(const Facts& facts, const Status& status) {
  if (status.obstacle != Obstacle::kNone && status.tried < facts.ticks)
    return Reclaiming{.requests = status.served, .pauses = kMaxPauses};
  if (!status.damaged && facts.flushes >= status.merged + kFlushesBetweenMerges) return Merging{};
  if (!status.damaged && facts.reads_skip_dead_rows) return Sweeping{};
  if (status.removed < facts.compacted) return Removing{.target = facts.compacted};
  if (IsScanDue(facts, status)) return Scanning{.requests = facts.requests};
  return Idle{};
}

State Advance(const State& state, Outcome outcome, const Facts& facts, Status& status) {
  CAIRN_ASSERT(!std::holds_alternative<Idle>(state), "an idle compactor has made a step");
  State next;
  if (outcome == Outcome::kFoundDamage) {
    status.damaged = true;
    status.obstacle = Obstacle::kNone;
    next = Scanning{.requests = facts.requests};  // It ends at once, and so releases those who wait.
  } else if (const auto* removing = std::get_if<Removing>(&state)) {
    next = AfterRemoving(*removing, outcome, facts, status);
  } else if (const auto* scanning = std::get_if<Scanning>(&state)) {
    next = AfterScanning(*scanning, outcome, status);
  } else if (const auto* reclaiming = std::get_if<Reclaiming>(&state)) {
    next = AfterReclaiming(*reclaiming, outcome, facts, status);
  } else if (const auto* sweeping = std::get_if<Sweeping>(&state)) {
    next = AfterSweeping(*sweeping, outcome);
  } else {
    next = AfterMerging(outcome, facts, status);
  }
  CheckInvariants(next, facts, status);
  return next;
}

bool IsCounting(const State& state, const Facts& facts, const Status& status) {
  if (status.removed < facts.compacted) return true;
  return status.scanned < status.removed &&
         (std::holds_alternative<Scanning>(state) || IsScanDue(facts, status));
}

// Dropping a total only loosens the bound. The first and the last stay.
void ReplacedBytes::Add(Revision revision, std::uint64_t total) {
  if (!totals_.empty()) {
    CAIRN_ASSERT(totals_.back().revision <= revision && totals_.back().bytes <= total, "{} bytes at {}",
                 total, revision);
  }
  if (totals_.size() == kMaxTotals) {
    for (std::size_t i = 0; i < kMaxTotals / 2; ++i) totals_[i] = totals_[2 * i];
    totals_.resize(kMaxTotals / 2);
  }
  totals_.push_back({.revision = revision, .bytes = total});
}

std::uint64_t ReplacedBytes::Between(Revision from, Revision to) const {
  const auto after_from = std::ranges::upper_bound(totals_, from, {}, &Total::revision);
  const auto at_to = std::ranges::lower_bound(totals_, to, {}, &Total::revision);
  if (after_from == totals_.begin() || at_to == totals_.end()) return UINT64_MAX;
  return at_to->bytes - std::min(at_to->bytes, std::prev(after_from)->bytes);
}

}  // namespace cairn::kv::compaction
