#include "kv/feature/recovery/archive/verify.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <optional>

#include "kv/feature/recovery/archive/base_backup.h"
#include "kv/feature/recovery/archive/lost_manifests.h"
#include "kv/feature/recovery/archive/segment_reader.h"
#include "kv/feature/recovery/archive/target.h"
#include "kv/store/schema/auth_rows.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery::archive {
namespace {

class Verifier {
 public:
  // Without an inventory it reads every object.
  Verifier(ObjectStore& objects, const pb::Manifest& manifest, const Inventory* inventory, Progress progress)
      : objects_(objects),
        manifest_(manifest),
        inventory_(inventory),
        progress_(std::move(progress)),
        reader_(objects, manifest) {}

  absl::StatusOr<Coverage> Run() && {
    for (const pb::Span& span : manifest_.spans()) CAIRN_RETURN_IF_ERROR(CheckSpan(span));
    return std::move(coverage_);
  }

 private:
  absl::Status CheckSpan(const pb::Span& span) {
    std::uint64_t number = span.first_segment();
    for (const pb::Base& base : span.bases()) {
      CAIRN_RETURN_IF_ERROR(CheckSegments(number, base.position().segment()));
      number = base.position().segment();
      const absl::Status intact =
          inventory_ != nullptr ? inventory_->CheckBase(manifest_, base) : CheckBase(base);
      CAIRN_RETURN_IF_ERROR(Note(intact));
      if (!intact.ok() || counter_) continue;
      counter_.emplace(base.position());
      coverage_.intervals.push_back({.first = base.position(), .last = base.position()});
    }
    CAIRN_RETURN_IF_ERROR(CheckSegments(number, span.end().segment()));
    if (counter_ && inventory_ != nullptr) counter_.emplace(span.end());
    if (counter_) CAIRN_RETURN_IF_ERROR(Note(counter_->Reach(span.end())));
    EndInterval();
    return absl::OkStatus();
  }

  absl::Status CheckBase(const pb::Base& base) {
    CAIRN_ASSIGN_OR_RETURN(const auto reader, OpenBase(objects_, manifest_.history(), base, progress_));
    coverage_.cluster_version = reader->info().cluster_version;
    coverage_.program = reader->info().program;
    return reader->VerifyRemaining();
  }

  absl::Status CheckSegments(std::uint64_t number, std::uint64_t end) {
    const std::uint64_t first = manifest_.spans(0).first_segment();
    while (number < end) {
      CAIRN_RETURN_IF_ERROR(progress_("reading changes", number - first, EndOf(manifest_).segment() - first));
      const absl::Status intact = inventory_ != nullptr ? CheckListed(number) : CheckSegment(number);
      CAIRN_RETURN_IF_ERROR(Note(intact));
      if (!intact.ok()) EndInterval();
      number = intact.ok() ? number + 1 : reader_.Skip(number, end);
    }
    return absl::OkStatus();
  }

  absl::Status CheckListed(std::uint64_t number) {
    if (inventory_->changes.Find(manifest_, number) != nullptr) return absl::OkStatus();
    absl::Status read = reader_.Read(number).status();  // A merge may have hidden it from the listing.
    if (!absl::IsDataLoss(read) || !counter_) return read;
    // The interval ends with the last complete upload.
    const pb::Position start = counter_->complete();
    while (number-- > start.segment()) {
      const absl::StatusOr<const pb::Segment*> segment = reader_.Read(number);
      if (!segment.ok()) return absl::IsDataLoss(segment.status()) ? read : segment.status();
      if (!(*segment)->has_end()) continue;
      if ((*segment)->end().index() > start.index()) counter_.emplace((*segment)->end());
      break;
    }
    return read;
  }

  absl::Status CheckSegment(std::uint64_t number) {
    CAIRN_ASSIGN_OR_RETURN(const pb::Segment* segment, reader_.Read(number));
    if (!counter_) return absl::OkStatus();
    for (const pb::Record& record : segment->records()) {
      if (ClusterVersion raised = 0;
          record.row() == schema::kClusterVersionRow && absl::SimpleAtoi(record.value(), &raised))
        coverage_.cluster_version = std::max(coverage_.cluster_version, raised);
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
  const Inventory* const inventory_;
  const Progress progress_;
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

bool Coverage::ReachesEndOf(const pb::Manifest& manifest) const {
  return !intervals.empty() && !LastSpan(manifest).bases().empty() &&
         intervals.back().last.index() == EndOf(manifest).index() &&
         intervals.back().last.segment() == EndOf(manifest).segment();
}

absl::StatusOr<Coverage> ListedCoverage(ObjectStore& objects, const pb::Manifest& manifest,
                                        const Inventory& inventory) {
  return Verifier(objects, manifest, &inventory, IgnoreProgress).Run();
}

absl::StatusOr<Coverage> VerifyHistory(ObjectStore& objects, const pb::Manifest& manifest,
                                       const Progress& progress, VerifyDepth depth) {
  const absl::Status predecessor = CheckPredecessor(objects, manifest);
  if (!absl::IsDataLoss(predecessor)) CAIRN_RETURN_IF_ERROR(predecessor);
  pb::Manifest checked = manifest;
  const auto check = [&]() -> absl::StatusOr<Coverage> {
    if (depth == VerifyDepth::kContents) return Verifier(objects, checked, nullptr, progress).Run();
    CAIRN_ASSIGN_OR_RETURN(const Inventory inventory, TakeInventory(objects, checked.history()));
    return ListedCoverage(objects, checked, inventory);
  };
  for (int attempts = 1;; ++attempts) {
    CAIRN_ASSIGN_OR_RETURN(Coverage coverage, check());
    const bool is_final = coverage.problems.empty() || attempts == 3;
    if (!predecessor.ok()) coverage.problems.push_back(predecessor);
    if (is_final) return coverage;
    // Objects that expired meanwhile are not missing.
    CAIRN_ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(objects));
    if (!DropExpired(catalog, checked)) return coverage;
  }
}

}  // namespace cairn::kv::recovery::archive
