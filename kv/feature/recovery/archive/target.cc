#include "kv/feature/recovery/archive/target.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "kv/feature/recovery/archive/segment_reader.h"
#include "raft/base/assert.h"

namespace cairn::kv::recovery::archive {
namespace {

struct Scan {
  // Returns false at the first record that is not wanted.
  std::function<absl::StatusOr<bool>(const pb::Record&)> visit;
  // Whether nothing after this position is wanted.
  std::function<bool(const pb::Position&)> is_last;
};

// Returns whether the scan continues.
absl::StatusOr<bool> ScanSegment(const pb::Segment& segment, const Scan& scan, ChangeCounter& counter) {
  // Uploads without changes write no segment, so only the next one has their time.
  if (segment.has_start() && scan.is_last(segment.start())) return false;
  for (const pb::Record& record : segment.records()) {
    if (!counter.IsNew(record)) continue;
    CAIRN_RETURN_IF_ERROR(counter.Add(record));
    CAIRN_ASSIGN_OR_RETURN(const bool wanted, scan.visit(record));
    if (!wanted) return false;
  }
  if (!segment.has_end()) return true;
  CAIRN_RETURN_IF_ERROR(counter.Reach(segment.end()));
  return !scan.is_last(segment.end());
}

absl::Status ScanSpan(ObjectStore& objects, const Target& target, const Scan& scan, const Progress& progress,
                      ChangeCounter& counter) {
  const pb::Position start = counter.complete();
  if (scan.is_last(start)) return absl::OkStatus();
  SegmentReader reader(objects, *target.manifest);
  for (std::uint64_t number = start.segment(); number < target.span->end().segment(); ++number) {
    const std::int64_t reached = std::min(counter.complete().revision(), target.revision.value());
    CAIRN_RETURN_IF_ERROR(progress("reading changes", static_cast<std::uint64_t>(reached - start.revision()),
                                   static_cast<std::uint64_t>(target.revision.value() - start.revision())));
    CAIRN_ASSIGN_OR_RETURN(const pb::Segment* segment, reader.Read(number));
    CAIRN_ASSIGN_OR_RETURN(const bool more, ScanSegment(*segment, scan, counter));
    if (!more) return absl::OkStatus();
  }
  return counter.Reach(target.span->end());
}

absl::Status ScanFrom(ObjectStore& objects, const Target& target, const pb::Base& base, const Scan& scan,
                      const Progress& progress) {
  ChangeCounter counter(base.position());
  absl::Status status = ScanSpan(objects, target, scan, progress, counter);
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(fmt::format("{}; the archive can be restored up to {} with --to {}",
                                         MessageOf(status), Describe(counter.complete()),
                                         counter.complete().revision()));
}

}  // namespace

std::vector<const pb::Base*> BasesFor(const Target& target) {
  const auto precedes = [&](const pb::Position& at) {
    return std::pair(at.revision(), at.time()) <= std::pair(target.revision.value(), target.time.value());
  };
  std::vector<const pb::Base*> bases;
  for (const pb::Base& base : std::views::reverse(target.span->bases())) {
    if (precedes(base.listed())) bases.push_back(&base);
  }
  for (const pb::Base& base : target.span->bases()) {
    if (!precedes(base.listed())) bases.push_back(&base);
  }
  // Times give only the preference. A revision includes all rows up to the next one.
  const std::pair limit(target.revision.value(), target.time == kUnknownTime ? UINT64_MAX : target.index);
  std::erase_if(bases, [&](const pb::Base* base) {
    return std::pair(base->position().revision(), base->position().index()) > limit;
  });
  return bases;
}

absl::StatusOr<std::uint64_t> FindLastIndex(ObjectStore& objects, const Target& target, const pb::Base& base,
                                            const Progress& progress) {
  const std::int64_t revision = target.revision.value();
  std::uint64_t seen = 0;
  std::uint64_t whole = 0;  // The rows of one entry, and a copy of all rows, may span segments.
  const auto visit = [&](const pb::Record& record) -> absl::StatusOr<bool> {
    if (record.revision() > revision) whole = seen;
    if (record.revision() == revision && IsRow(record) && record.time() != 0) seen = record.index();
    return record.revision() <= revision;
  };
  const auto is_last = [&](const pb::Position& at) {
    // A segment's start is that of its upload, which may have begun in an earlier segment.
    if (at.index() >= seen) whole = seen;
    return at.revision() > revision;
  };
  absl::Status status = ScanFrom(objects, target, base, {.visit = visit, .is_last = is_last}, progress);
  if (!status.ok() && !absl::IsDataLoss(status)) return status;
  return whole;
}

absl::Status ForEachRecord(ObjectStore& objects, const Target& target, const pb::Base& base,
                           const Progress& progress, absl::FunctionRef<absl::Status(const pb::Record&)> visit,
                           const std::function<void(const pb::Record&)>& visit_later) {
  CAIRN_ASSERT(base.position().revision() <= target.revision.value(), "base {} for revision {}",
               base.position().revision(), target.revision);
  const std::pair limit(target.revision.value(), target.index);
  bool has_passed = false;
  const auto take = [&](const pb::Record& record) -> absl::StatusOr<bool> {
    const bool follows_revision = IsRow(record) && record.time() != 0;
    has_passed |= std::pair(record.revision(), follows_revision ? record.index() : 0) > limit;
    if (!has_passed) CAIRN_RETURN_IF_ERROR(visit(record));
    if (has_passed && visit_later) visit_later(record);
    return !has_passed || visit_later != nullptr;
  };
  const auto is_last = [&](const pb::Position& at) {
    has_passed |= std::pair(at.revision(), at.index()) >= limit;
    const WallTime time = target.time == kUnknownTime ? kMaxWallTime : target.time;
    const bool covers = std::pair(at.revision(), at.time()) >= std::pair(limit.first, time.value());
    return has_passed && (!visit_later || covers);
  };
  const absl::Status status = ScanFrom(objects, target, base, {.visit = take, .is_last = is_last}, progress);
  return has_passed && absl::IsDataLoss(status) ? absl::OkStatus() : status;
}

Stamp StampOf(const pb::Record& record) {
  return {.time = WallTime{record.time()}, .user = record.user(), .lease_expiry = record.lease_expiry()};
}

}  // namespace cairn::kv::recovery::archive
