#include "kv/feature/recovery/archive/lost_manifests.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/feature/recovery/archive/base_backup.h"
#include "kv/feature/recovery/archive/segment_reader.h"

namespace cairn::kv::recovery::archive {
namespace {

absl::Status ExtendUntilError(SegmentReader& reader, pb::Manifest& manifest) {
  ChangeCounter counter(EndOf(manifest));
  for (std::uint64_t number = EndOf(manifest).segment();; ++number) {
    CAIRN_ASSIGN_OR_RETURN(const pb::Segment* segment, reader.Read(number));
    if (segment->has_start() && segment->start().revision() != EndOf(manifest).revision())
      return absl::DataLossError("a gap follows");
    for (const pb::Record& record : segment->records()) CAIRN_RETURN_IF_ERROR(counter.Add(record));
    if (!segment->has_end()) continue;
    // Without a fingerprint, no leader could continue from there.
    if (!segment->has_fingerprint() || segment->end().segment() != number + 1 ||
        segment->end().revision() < EndOf(manifest).revision())
      return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(counter.Reach(segment->end()));
    *manifest.mutable_spans()->rbegin()->mutable_end() = segment->end();
    *manifest.mutable_fingerprint() = segment->fingerprint();
  }
}

}  // namespace

absl::Status ExtendManifest(ObjectStore& objects, pb::Manifest& manifest) {
  const pb::Manifest outdated = manifest;
  SegmentReader reader(objects, outdated);
  const absl::Status status = ExtendUntilError(reader, manifest);
  return absl::IsDataLoss(status) ? absl::OkStatus() : status;
}

absl::StatusOr<pb::Manifest> ManifestOfBases(ObjectStore& objects, std::uint64_t history) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> listed, objects.ListAll(BaseFolder(history)));
  pb::Manifest manifest;
  manifest.set_history(history);
  manifest.set_recovered(true);
  manifest.add_runs()->set_id(history);
  absl::Status unusable = absl::NotFoundError("no base backup");
  for (const ObjectInfo& object : listed) {
    std::optional<pb::Base> base = ParseBaseName(history, object.name);
    if (!base) continue;
    const absl::StatusOr<std::uint64_t> cluster = ReadBaseHeader(objects, history, *base);
    if (absl::IsDataLoss(cluster.status())) {
      unusable = cluster.status();
      continue;
    }
    CAIRN_RETURN_IF_ERROR(cluster.status());
    manifest.set_cluster(*cluster);
    *base->mutable_listed() = base->position();
    pb::Span& span = *manifest.add_spans();
    *span.mutable_end() = base->position();
    *span.add_bases() = *base;
  }
  if (manifest.spans().empty()) return unusable;
  return DecodeManifest(EncodeFrame(manifest));  // Validates what the headers say.
}

absl::Status CheckEndIsNewest(ObjectStore& objects, const pb::Manifest& manifest) {
  if (!manifest.recovered() || LastRun(manifest).id() != manifest.history()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const ChangesListing listing, ListChanges(objects, manifest.history()));
  if (listing.objects.empty()) return absl::OkStatus();
  const auto last = std::ranges::max_element(listing.objects, {},
                                             [](const ChangesObject& each) { return each.range.last; });
  const auto segments = ReadSegments(objects, manifest.history(), last->range);
  if (!segments.ok() && !absl::IsDataLoss(segments.status())) return segments.status();
  const std::int64_t revision = EndOf(manifest).revision();
  if (segments.ok() && segments->back().has_end() && segments->back().end().revision() <= revision)
    return absl::OkStatus();
  return absl::DataLossError(fmt::format(
      "history {:016x} has lost its manifests, so the changes after its last base backup cannot be used; "
      "`snapshot restore --to {}` restores that base",
      manifest.history(), revision));
}

absl::Status CheckPredecessor(const pb::Manifest& manifest) {
  if (!manifest.has_lost() || manifest.age() > manifest.lost().until_age()) return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("history {:016x} has vanished, so nothing before history {:016x} can be restored: the "
                  "destination was emptied, or is not mounted",
                  manifest.lost().history(), manifest.history()));
}

absl::Status CheckPredecessor(ObjectStore& objects, const pb::Manifest& manifest) {
  absl::Status lost = CheckPredecessor(manifest);
  if (lost.ok()) return lost;
  CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> bases,
                         objects.ListAll(BaseFolder(manifest.lost().history())));
  return bases.empty() ? lost : absl::OkStatus();
}

}  // namespace cairn::kv::recovery::archive
