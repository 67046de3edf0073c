#include "kv/watch/quiet_ranges.h"

#include <algorithm>
#include <utility>

#include "cairn/quiet_ranges.pb.h"

namespace cairn::kv {

QuietRanges::Key QuietRanges::KeyOf(const Selection& selection) {
  const KeyRange& range = selection.range;
  std::string range_end;
  if (!range.IsSingle()) range_end = range.unbounded ? std::string(1, '\0') : range.end;
  return {range.begin, std::move(range_end), !selection.puts, !selection.deletions};
}

// At least the size in a list.
std::size_t QuietRanges::BytesOf(const Key& key) {
  return 36 + std::get<0>(key).size() + std::get<1>(key).size();
}

// Two spans of one range are joined only if no revision lies between them. Otherwise the later one stays.
bool QuietRanges::Record(Key key, Span span) {
  if (span.first <= Revision{0} || span.last < span.first) return false;
  const auto found = spans_.find(key);
  if (found == spans_.end()) {
    if (bytes_ + BytesOf(key) > kMaxBytes) return false;
    bytes_ += BytesOf(key);
    spans_.emplace(std::move(key), span);
    return true;
  }
  Span& known = found->second;
  if (span.last < Previous(known.first) || (span.first >= known.first && span.last <= known.last))
    return false;
  if (Previous(span.first) <= known.last)
    span = {.first = std::min(span.first, known.first), .last = std::max(span.last, known.last)};
  known = span;
  return true;
}

void QuietRanges::Add(const Selection& selection, Revision first, Revision last) {
  const absl::MutexLock lock(&mu_);
  if (!Record(KeyOf(selection), {.first = first, .last = last})) return;
  ++versions_.own;
  ++versions_.all;
}

void QuietRanges::Merge(const v1::QuietRangeList& list) {
  for (const v1::QuietRangeList::Range& each : list.ranges()) {
    const absl::MutexLock lock(&mu_);  // For each, since the applier needs it too.
    if (Record({each.key(), each.range_end(), each.no_put(), each.no_delete()},
               {.first = Revision{each.first()}, .last = Revision{each.last()}}))
      ++versions_.all;
  }
}

void QuietRanges::DropBefore(Revision compacted) {
  const absl::MutexLock lock(&mu_);
  for (auto each = spans_.begin(); each != spans_.end();) {
    const bool is_useless = each->second.last < Previous(compacted);
    if (is_useless) bytes_ -= BytesOf(each->first);
    each = is_useless ? spans_.erase(each) : std::next(each);
  }
}

std::optional<Revision> QuietRanges::QuietThrough(const Selection& selection, Revision start) const {
  const absl::MutexLock lock(&mu_);
  const auto found = spans_.find(KeyOf(selection));
  if (found == spans_.end() || start < found->second.first || start > found->second.last) return std::nullopt;
  return found->second.last;
}

void QuietRanges::AppendTo(v1::QuietRangeList& list) const {
  const absl::MutexLock lock(&mu_);
  for (const auto& [key, span] : spans_) {
    const auto& [first_key, range_end, no_put, no_delete] = key;
    v1::QuietRangeList::Range& range = *list.add_ranges();
    range.set_key(first_key);
    range.set_range_end(range_end);
    range.set_no_put(no_put);
    range.set_no_delete(no_delete);
    range.set_first(span.first.value());
    range.set_last(span.last.value());
  }
}

QuietRanges::Versions QuietRanges::versions() const {
  const absl::MutexLock lock(&mu_);
  return versions_;
}

}  // namespace cairn::kv
