#include "jepsen/report/outage_tracker.h"

#include <algorithm>
#include <iterator>
#include <limits>

namespace cairn::jepsen::report {
namespace {

constexpr Nanoseconds kSlice = 1'000'000;
constexpr std::size_t kMaxSlices = 1 << 20;
constexpr Nanoseconds kHealingWindow = 1'000'000'000;

void KeepEarliest(std::optional<Nanoseconds>& kept, std::optional<Nanoseconds> other) {
  if (other.has_value() && (!kept.has_value() || *other < *kept)) kept = other;
}

}  // namespace

void OutageTracker::AckSpan::Merge(const AckSpan& other) {
  if (other.last < other.first) return;
  const bool was_empty = last < first;
  first = was_empty ? other.first : std::min(first, other.first);
  last = was_empty ? other.last : std::max(last, other.last);
}

OutageTracker::OutageTracker(std::span<const Fault> faults)
    : faults_(faults), first_after_(faults.size()), ack_spans_(kSlice, kMaxSlices) {}

void OutageTracker::AddAcknowledged(Nanoseconds start, Nanoseconds end) {
  ack_spans_.At(end).Merge({.first = end, .last = end});
  const auto later =
      std::upper_bound(faults_.begin(), faults_.end(), start,
                       [](Nanoseconds time, const Fault& fault) { return time < fault.start; });
  if (later == faults_.begin()) return;
  KeepEarliest(first_after_[static_cast<std::size_t>(std::distance(faults_.begin(), later)) - 1], end);
}

std::optional<Nanoseconds> OutageTracker::LongestGap(Nanoseconds from, Nanoseconds to) const {
  Nanoseconds longest = 0;
  Nanoseconds before = from;
  bool any = false;
  const auto& ack_spans = ack_spans_.values();
  for (auto i = static_cast<std::size_t>(from / ack_spans_.width()); i < ack_spans.size(); ++i) {
    const AckSpan& acks = ack_spans[i];
    if (acks.last < acks.first || acks.last < from) continue;
    longest = std::max(longest, acks.first - before);
    before = acks.last;
    any = true;
    if (before > to) break;
  }
  // The time after the run's last acknowledgement is not a gap.
  return any ? std::optional(longest) : std::nullopt;
}

std::vector<Outage> OutageTracker::Outages() const {
  std::vector<Outage> outages(faults_.size());
  // A write that began after a later fault began after this one, too.
  std::optional<Nanoseconds> first;
  for (std::size_t i = faults_.size(); i-- > 0;) {
    const Fault& fault = faults_[i];
    KeepEarliest(first, first_after_[i]);
    if (first.has_value()) outages[i].next_write = *first - fault.start;
    outages[i].longest_gap =
        LongestGap(fault.start, fault.end.value_or(std::numeric_limits<Nanoseconds>::max() - kHealingWindow) +
                                    kHealingWindow);
  }
  return outages;
}

}  // namespace cairn::jepsen::report
