#include "raft/replica/metrics.h"

#include <algorithm>

namespace cairn::raft {

void EntryTimeline::Record(Stage stage, Index first, Index last, Time time) {
  auto& [mutex, recent] = stages_[stage];
  const std::lock_guard lock(mutex);
  while (!recent.empty() && recent.back().first >= first) recent.pop_back();
  if (!recent.empty() && recent.back().last >= first) recent.back().last = Index{first.value() - 1};
  if (recent.size() == kMaxBatches) recent.pop_front();
  recent.push_back({.first = first, .last = last, .time = time});
}

std::optional<EntryTimeline::Time> EntryTimeline::Find(Stage stage, Index index) const {
  const auto& [mutex, recent] = stages_[stage];
  const std::lock_guard lock(mutex);
  const auto found = std::partition_point(recent.begin(), recent.end(),
                                          [index](const Batch& batch) { return batch.last < index; });
  if (found == recent.end() || found->first > index) return std::nullopt;
  return found->time;
}

std::optional<Index> EntryTimeline::FirstSince(Stage stage, Time time) const {
  const auto& [mutex, recent] = stages_[stage];
  const std::lock_guard lock(mutex);
  const auto found = std::partition_point(recent.begin(), recent.end(),
                                          [time](const Batch& batch) { return batch.time < time; });
  if (found == recent.end()) return std::nullopt;
  return found->first;
}

}  // namespace cairn::raft
