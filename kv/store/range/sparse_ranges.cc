#include "kv/store/range/sparse_ranges.h"

#include <algorithm>
#include <ranges>
#include <string_view>

#include "kv/model/errors.h"
#include "kv/store/schema/schema.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// A lookup costs about as much as walking this many keys, and a walked key as much as so many replayed
// changes.
constexpr std::uint64_t kSparseRatio = 8;
constexpr std::size_t kMaxSparseKeys = 1024;
constexpr std::size_t kMaxSparseRanges = 256;  // Each range read searches them all.
constexpr std::size_t kMaxSparseBytes = 1 << 20;

}  // namespace

bool SparseRanges::IsSparse(std::size_t live, std::uint64_t deleted) const {
  return deleted >= min_deleted_ && live <= std::min<std::uint64_t>(deleted / kSparseRatio, kMaxSparseKeys);
}

std::optional<SparseRanges::Positions> SparseRanges::PositionsOf(const Read& read) const {
  const Revision revision = read.at.main;
  const bool is_whole = read.at == schema::EndOf(revision) && revision <= read.published;
  const std::optional<std::int64_t> first = log_.PositionAfter(is_whole ? revision : Previous(revision));
  const std::optional<std::int64_t> last = log_.PositionAfter(revision);
  if (!first || !last) return std::nullopt;
  return Positions{.first = *first, .last = *last};
}

SparseRanges::Entries::iterator SparseRanges::Locate(const KeyRange& range) {
  return std::ranges::find_if(entries_, [&](const auto& entry) {
    return entry->range.begin == range.begin && entry->range.end == range.end &&
           entry->range.unbounded == range.unbounded;
  });
}

void SparseRanges::Erase(Entries::iterator entry) {
  bytes_ -= (*entry)->bytes;
  entries_.erase(entry);
}

void SparseRanges::Remember(const Read& read, const LiveKeys& keys, std::uint64_t deleted) {
  const KeyRange& range = read.range;
  const std::optional<Positions> positions = PositionsOf(read);
  if (!positions) return;
  Entry entry{.range = range,
              .positions = *positions,
              .keys = keys | std::views::keys | std::ranges::to<std::vector>(),
              .deleted = deleted,
              .compacted = read.compacted,
              .bytes = sizeof(Entry) + range.begin.size() + range.end.size()};
  for (const std::string& key : entry.keys) entry.bytes += sizeof(key) + key.size();

  const absl::MutexLock lock(&mu_);
  if (const auto old = Locate(range); old != entries_.end()) {
    if ((*old)->positions.first > positions->last) return;  // A read of the past.
    Erase(old);
  }
  if (entry.bytes > kMaxSparseBytes / 2 || !IsSparse(keys.size(), deleted)) return;
  bytes_ += entry.bytes;
  entries_.push_front(std::make_shared<const Entry>(std::move(entry)));
  while (bytes_ > kMaxSparseBytes || entries_.size() > kMaxSparseRanges) Erase(std::prev(entries_.end()));
}

absl::StatusOr<std::optional<SparseRanges::LiveKeys>> SparseRanges::Find(const Read& read, Lookup lookup,
                                                                         KeyBudget& budget) {
  std::shared_ptr<const Entry> entry;
  {
    const absl::MutexLock lock(&mu_);
    const auto found = Locate(read.range);
    if (found == entries_.end()) return std::nullopt;
    entry = *found;
    if (entry->compacted < read.compacted) {
      Erase(found);
      return std::nullopt;
    }
  }
  const std::optional<Positions> wanted = PositionsOf(read);
  if (!wanted) return std::nullopt;
  // A key that only one of the two states has was created or deleted between these positions.
  const std::int64_t from = std::min(entry->positions.first, wanted->first);
  const std::int64_t to = std::max(entry->positions.last, wanted->last);
  const std::uint64_t replay_cost = static_cast<std::uint64_t>(to - from) / kSparseRatio;
  if (replay_cost > entry->deleted) return std::nullopt;
  budget.Charge(replay_cost);
  if (!budget.TryConsume()) return errors::WouldBlock();

  std::vector<std::string> candidates = entry->keys;
  const auto add = [&](std::string_view key, int /*delta*/) {
    if (read.range.Contains(key) && candidates.size() <= 2 * kMaxSparseKeys) candidates.emplace_back(key);
  };
  if (!log_.Replay(from, to, add) || candidates.size() > 2 * kMaxSparseKeys) {
    const absl::MutexLock lock(&mu_);
    if (const auto found = Locate(read.range); found != entries_.end() && *found == entry) Erase(found);
    return std::nullopt;
  }
  std::ranges::sort(candidates);
  candidates.erase(std::ranges::unique(candidates).begin(), candidates.end());

  LiveKeys live;
  for (std::string& key : candidates) {
    if (!budget.TryConsume()) return errors::WouldBlock();
    CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> info, lookup(key));
    if (info) live.emplace_back(std::move(key), *info);
  }
  CAIRN_PROBE("range_read_skips_deleted_keys");
  Remember(read, live, entry->deleted + (candidates.size() - live.size()));
  return live;
}

}  // namespace cairn::kv
