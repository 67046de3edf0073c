#include "kv/feature/recovery/archive/segment_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace cairn::kv::recovery::archive {
namespace {

absl::StatusOr<std::vector<pb::Segment>> DecodeRange(std::string_view bytes, const SegmentRange& range) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<pb::Segment> segments, DecodeSegments(bytes));
  std::uint64_t number = range.first;
  for (const pb::Segment& segment : segments) {
    if (segment.run() != range.run || segment.number() != number++)
      return absl::DataLossError("it has the contents of another object");
  }
  if (number != range.last + 1) return absl::DataLossError("it is truncated");
  return segments;
}

}  // namespace

const ChangesObject* ChangesListing::Find(const pb::Manifest& manifest, std::uint64_t number) const {
  const std::uint64_t run = RunOfSegment(manifest, number);
  const auto found = std::ranges::lower_bound(
      objects, std::pair(run, number), {},
      [](const ChangesObject& each) { return std::pair(each.range.run, each.range.last); });
  return found != objects.end() && found->range.run == run && found->range.first <= number ? &*found
                                                                                           : nullptr;
}

absl::StatusOr<ChangesListing> ListChanges(ObjectStore& objects, std::uint64_t history) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> listed, objects.ListAll(ChangesFolder(history)));
  std::vector<ChangesObject> all;
  for (const ObjectInfo& object : listed) {
    if (object.stored_bytes == 0) continue;  // As a crash or a full disk leaves it, and as good as missing.
    if (const auto range = SegmentRange::Parse(history, object.name))
      all.push_back({.range = *range, .bytes = object.stored_bytes});
  }
  // An object precedes those that it contains.
  std::ranges::sort(all, {}, [](const ChangesObject& each) {
    return std::tuple(each.range.run, each.range.first, ~each.range.last);
  });
  ChangesListing listing;
  for (const ChangesObject& each : all) {
    const bool contained = !listing.objects.empty() && listing.objects.back().range.run == each.range.run &&
                           listing.objects.back().range.last >= each.range.last;
    (contained ? listing.redundant : listing.objects).push_back(each);
  }
  return listing;
}

absl::StatusOr<std::vector<pb::Segment>> ReadSegments(ObjectStore& objects, std::uint64_t history,
                                                      const SegmentRange& range) {
  CAIRN_ASSIGN_OR_RETURN(const std::string bytes, objects.Get(range.Name(history), kMaxObjectBytes));
  return DecodeRange(bytes, range);
}

absl::StatusOr<const pb::Segment*> SegmentReader::Read(std::uint64_t number) {
  if (segments_.empty() || number < range_.first || number > range_.last ||
      range_.run != RunOfSegment(manifest_, number)) {
    absl::Status loaded = Load(number);
    // Twice, because a listing during a merge can miss both the parts and the result.
    for (int listings = 0; listings < 2 && absl::IsNotFound(loaded); ++listings) {
      CAIRN_ASSIGN_OR_RETURN(listing_, ListChanges(objects_, manifest_.history()));
      loaded = Load(number);
    }
    if (!loaded.ok()) return ObjectError(range_.Name(manifest_.history()), loaded);
  }
  return &segments_[number - range_.first];
}

absl::Status SegmentReader::Load(std::uint64_t number) {
  segments_.clear();
  const ChangesObject* object = listing_.Find(manifest_, number);
  if (object == nullptr) {
    range_ = {.run = RunOfSegment(manifest_, number),
              .first = number,
              .last = Skip(number, EndOf(manifest_).segment()) - 1};
    return absl::NotFoundError("not listed");
  }
  range_ = object->range;
  CAIRN_ASSIGN_OR_RETURN(const std::string bytes, ahead_.Get(range_.Name(manifest_.history())));
  RequestFollowing();
  CAIRN_ASSIGN_OR_RETURN(segments_, DecodeRange(bytes, range_));
  return absl::OkStatus();
}

void SegmentReader::RequestFollowing() {
  for (std::uint64_t number = range_.last + 1; number < EndOf(manifest_).segment();) {
    const ChangesObject* next = listing_.Find(manifest_, number);
    if (next == nullptr ||
        !ahead_.MaybeRequest({.name = next->range.Name(manifest_.history()), .stored_bytes = next->bytes}))
      return;
    number = next->range.last + 1;
  }
}

std::uint64_t SegmentReader::Skip(std::uint64_t number, std::uint64_t end) const {
  if (const ChangesObject* object = listing_.Find(manifest_, number))
    end = std::min(end, object->range.last + 1);
  for (const auto& [range, bytes] : listing_.objects) {
    if (range.first > number && range.run == RunOfSegment(manifest_, range.first))
      end = std::min(end, range.first);
  }
  return end;
}

bool ChangeCounter::IsNew(const pb::Record& record) const {
  return IsRow(record) ? record.index() > start_.index() : record.revision() > start_.revision();
}

absl::Status ChangeCounter::Add(const pb::Record& record) {
  if (record.revision() > revision_ + (IsRow(record) ? 0 : 1))
    return absl::DataLossError(fmt::format("the archive lacks revision {}", revision_ + 1));
  if (IsRow(record)) return absl::OkStatus();
  if (record.revision() < revision_)
    return absl::DataLossError(fmt::format("the archive repeats revision {}", record.revision()));
  if (record.revision() > revision_ && revision_ > complete_.revision()) {
    complete_.set_revision(revision_);
    complete_.set_time(time_);
  }
  revision_ = record.revision();
  time_ = record.time();
  if (record.replaces() == 0) ++keys_;
  if (KeyValueOf(record).version == 0) --keys_;
  return absl::OkStatus();
}

absl::Status ChangeCounter::Reach(const pb::Position& end) {
  if (end.revision() < start_.revision()) return absl::OkStatus();
  if (end.revision() != revision_ || end.keys() != keys_) {
    return absl::DataLossError(
        fmt::format("the archived changes lead to revision {} with {} keys, not to {} with {}", revision_,
                    keys_, end.revision(), end.keys()));
  }
  complete_ = end;
  return absl::OkStatus();
}

}  // namespace cairn::kv::recovery::archive
