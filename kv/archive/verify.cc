#include "kv/archive/verify.h"

#include <algorithm>
#include <optional>

#include "kv/archive/base_backup.h"
#include "kv/archive/segment_reader.h"
#include "kv/archive/target.h"

namespace cairn::kv::archive {
namespace {

class Verifier {
 public:
  Verifier(ObjectStore& objects, const pb::Manifest& manifest, const Progress& progress)
      : objects_(objects), manifest_(manifest), progress_(progress), reader_(objects, manifest) {}

  absl::Status CheckSpan(const pb::Span& span) {
    std::uint64_t number = span.first_segment();
    for (const pb::Base& base : span.bases()) {
      CAIRN_RETURN_IF_ERROR(CheckSegments(number, base.position().segment()));
      number = base.position().segment();
      const absl::Status intact = VerifyBase(objects_, manifest_.history(), base, progress_);
      CAIRN_RETURN_IF_ERROR(Note(intact));
      if (!intact.ok() || counter_) continue;
      counter_.emplace(base.position());
      coverage_.intervals.push_back({.first = base.position(), .last = base.position()});
    }
    CAIRN_RETURN_IF_ERROR(CheckSegments(number, span.end().segment()));
    if (counter_) CAIRN_RETURN_IF_ERROR(Note(counter_->Reach(span.end())));
    EndInterval();
    return absl::OkStatus();
  }

  [[nodiscard]] const Coverage& coverage() const { return coverage_; }

 private:
  absl::Status CheckSegments(std::uint64_t number, std::uint64_t end) {
    const std::uint64_t first = manifest_.spans(0).first_segment();
    while (number < end) {
      CAIRN_RETURN_IF_ERROR(progress_("reading changes", number - first, EndOf(manifest_).segment() - first));
      const absl::Status intact = CheckSegment(number);
      CAIRN_RETURN_IF_ERROR(Note(intact));
      if (!intact.ok()) EndInterval();
      number = intact.ok() ? number + 1 : reader_.Skip(number, end);
    }
    return absl::OkStatus();
  }

  absl::Status CheckSegment(std::uint64_t number) {
    CAIRN_ASSIGN_OR_RETURN(const pb::Segment* segment, reader_.Read(number));
    if (!counter_) return absl::OkStatus();
    for (const pb::Record& record : segment->records()) {
      if (counter_->IsNew(record)) CAIRN_RETURN_IF_ERROR(counter_->Add(record));
    }
    return segment->has_end() ? counter_->Reach(segment->end()) : absl::OkStatus();
  }

  // Records damage, and returns any other error.
  absl::Status Note(const absl::Status& status) {
    if (!absl::IsDataLoss(status) && !absl::IsFailedPrecondition(status)) return status;
    coverage_.problems.push_back(status);
    return absl::OkStatus();
  }

  void EndInterval() {
    if (counter_) coverage_.intervals.back().last = counter_->complete();
    counter_.reset();
  }

  ObjectStore& objects_;
  const pb::Manifest& manifest_;
  const Progress& progress_;
  SegmentReader reader_;
  std::optional<ChangeCounter> counter_;  // Set while the last interval grows.
  Coverage coverage_;
};

// Replaces the manifest if the history has a later start by now.
bool DropExpired(const Catalog& catalog, pb::Manifest& manifest) {
  for (const pb::Manifest& later : catalog.histories) {
    if (std::ranges::count(later.runs(), LastRun(manifest).id(), &pb::Run::id) == 0 ||
        later.spans(0).bases().empty())
      continue;
    const bool expired = later.spans(0).first_segment() > manifest.spans(0).first_segment();
    if (expired) manifest = later;
    return expired;
  }
  return false;
}

}  // namespace

Coverage ListedCoverage(const pb::Manifest& manifest) {
  Coverage coverage;
  for (const pb::Span& span : manifest.spans()) {
    if (!span.bases().empty())
      coverage.intervals.push_back({.first = span.bases(0).position(), .last = span.end()});
  }
  return coverage;
}

absl::StatusOr<Coverage> VerifyHistory(ObjectStore& objects, const pb::Manifest& manifest,
                                       const Progress& progress) {
  pb::Manifest checked = manifest;
  for (int attempts = 1;; ++attempts) {
    Verifier verifier(objects, checked, progress);
    for (const pb::Span& span : checked.spans()) CAIRN_RETURN_IF_ERROR(verifier.CheckSpan(span));
    if (verifier.coverage().problems.empty() || attempts == 3) return verifier.coverage();
    // Objects that expired meanwhile are not missing.
    CAIRN_ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(objects));
    if (!DropExpired(catalog, checked)) return verifier.coverage();
  }
}

}  // namespace cairn::kv::archive
