#include "kv/archive/cleanup.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <span>

#include "kv/archive/catalog.h"
#include "kv/archive/segment_reader.h"

namespace cairn::kv::archive {
namespace {

constexpr std::uint64_t kMergeBelowBytes = 512 << 10;
constexpr std::uint64_t kMergedBytes = 8 << 20;

bool NeedsSegments(const pb::Manifest& manifest, const SegmentRange& range) {
  return range.last >= manifest.spans(0).first_segment() &&
         std::ranges::count(manifest.runs(), range.run, &pb::Run::id) > 0;
}

// `branches` are the manifests that share the history's folder.
absl::Status DeleteExpiredBases(ObjectStore& objects, const pb::Manifest& manifest,
                                const std::vector<pb::Manifest>& branches) {
  if (manifest.spans(0).bases().empty()) return absl::OkStatus();
  std::set<std::string> needed;
  // A later base may be waiting to be listed.
  pb::Base limit;
  limit.mutable_position()->set_index(manifest.spans(0).bases(0).position().index());
  for (const pb::Manifest& branch : branches) {
    for (const pb::Span& span : branch.spans()) {
      for (const pb::Base& base : span.bases()) needed.insert(BaseName(branch.history(), base));
    }
  }
  CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> bases,
                         objects.ListAll(BaseFolder(manifest.history())));
  for (const ObjectInfo& base : bases) {
    if (base.name < BaseName(manifest.history(), limit) && !needed.contains(base.name))
      CAIRN_RETURN_IF_ERROR(objects.Delete(base.name));
  }
  return absl::OkStatus();
}

absl::Status MergeObjects(ObjectStore& objects, std::uint64_t history, std::span<const ChangesObject> parts) {
  if (parts.size() < 2) return absl::OkStatus();
  std::string bytes;
  for (const ChangesObject& part : parts) {
    const auto segments = ReadSegments(objects, history, part.range);
    if (!segments.ok()) return ObjectError(part.range.Name(history), segments.status());
    bytes += EncodeFrame(segments->front());
  }
  SegmentRange merged = parts.front().range;
  merged.last = parts.back().range.last;
  CAIRN_RETURN_IF_ERROR(objects.Put(merged.Name(history), bytes));
  for (const ChangesObject& part : parts) CAIRN_RETURN_IF_ERROR(objects.Delete(part.range.Name(history)));
  return absl::OkStatus();
}

// The number of leading objects that become one. Each segment is merged once at most.
std::size_t MergeLength(const pb::Manifest& manifest, std::span<const ChangesObject> objects) {
  const SegmentRange& start = objects.front().range;
  std::size_t count = 0;
  std::uint64_t total = 0;
  for (const auto& [range, bytes] : objects) {
    total += bytes;
    if (range.first != start.first + count || range.last != range.first || range.run != start.run ||
        bytes >= kMergeBelowBytes || total > kMergedBytes || range.last >= EndOf(manifest).segment() ||
        !NeedsSegments(manifest, range)) {
      break;
    }
    ++count;
  }
  return std::max<std::size_t>(count, 1);
}

absl::Status CleanUpChanges(ObjectStore& objects, const pb::Manifest& manifest,
                            const std::vector<pb::Manifest>& branches) {
  const std::uint64_t history = manifest.history();
  CAIRN_ASSIGN_OR_RETURN(const ChangesListing listing, ListChanges(objects, history));
  for (const ChangesObject& object : listing.redundant)
    CAIRN_RETURN_IF_ERROR(objects.Delete(object.range.Name(history)));
  for (const ChangesObject& object : listing.objects) {
    const auto needs = [&](const pb::Manifest& branch) { return NeedsSegments(branch, object.range); };
    if (object.range.last < manifest.spans(0).first_segment() && std::ranges::none_of(branches, needs))
      CAIRN_RETURN_IF_ERROR(objects.Delete(object.range.Name(history)));
  }
  absl::Status damage;
  for (std::span rest(listing.objects); !rest.empty();) {
    const std::size_t count = MergeLength(manifest, rest);
    absl::Status merged = MergeObjects(objects, history, rest.first(count));
    if (!merged.ok() && !absl::IsDataLoss(merged)) return merged;
    damage.Update(merged);
    rest = rest.subspan(count);
  }
  return damage;
}

}  // namespace

void Expire(pb::Manifest& manifest, WallTime now, std::chrono::milliseconds retention) {
  const auto has_expired = [&](const pb::Base& base, const pb::Position& needed_until) {
    return now.value() - needed_until.time() > std::max(base.retention(), retention.count());
  };
  auto& spans = *manifest.mutable_spans();
  while (spans.size() > 1 &&
         has_expired(*std::ranges::max_element(spans[0].bases(), {}, &pb::Base::retention), spans[0].end()) &&
         !spans[1].bases().empty())
    spans.erase(spans.begin());
  auto& bases = *spans[0].mutable_bases();
  while (bases.size() > 1 && has_expired(bases[0], bases[1].listed())) bases.erase(bases.begin());
  if (bases.empty()) return;
  spans[0].set_first_segment(bases[0].position().segment());
  auto& runs = *manifest.mutable_runs();
  while (runs.size() > 2 && runs[2].first_segment() < spans[0].first_segment()) runs.erase(runs.begin());
}

absl::Status CheckBasePresent(ObjectStore& objects, const pb::Manifest& manifest) {
  const pb::Span& span = LastSpan(manifest);
  if (span.bases().empty()) return absl::OkStatus();
  const pb::Base& base = *span.bases().rbegin();
  const std::string name = BaseName(manifest.history(), base);
  CAIRN_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> found, objects.ListAll(name));
  if (found.empty()) return absl::DataLossError(name + " is missing");
  return found[0].stored_bytes < base.bytes() ? absl::DataLossError(name + " is truncated")
                                              : absl::OkStatus();
}

absl::Status CheckChangesPresent(ObjectStore& objects, const pb::Manifest& manifest) {
  const pb::Span& span = LastSpan(manifest);
  if (span.bases().empty()) return absl::OkStatus();
  const pb::Base& base = *span.bases().rbegin();
  CAIRN_ASSIGN_OR_RETURN(const ChangesListing listing, ListChanges(objects, manifest.history()));
  for (std::uint64_t number = base.position().segment(); number < span.end().segment(); ++number) {
    if (listing.Find(manifest, number) == nullptr)
      return absl::DataLossError(
          fmt::format("segment {} is missing in {}", number, ChangesFolder(manifest.history())));
  }
  return absl::OkStatus();
}

absl::Status CleanUp(ObjectStore& objects, const pb::Manifest& manifest) {
  const std::string prefix =
      fmt::format("{}{:016x}-", ManifestPrefix(manifest.cluster()), manifest.history());
  CAIRN_ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(objects, prefix));
  if (catalog.histories.empty())
    return absl::UnavailableError("the destination has no manifest of this history");
  for (const pb::Manifest& old : catalog.superseded) {
    for (const std::uint64_t version : {0U, 1U})
      CAIRN_RETURN_IF_ERROR(objects.Delete(ManifestName(old, version)));
  }
  CAIRN_RETURN_IF_ERROR(DeleteExpiredBases(objects, manifest, catalog.histories));
  CAIRN_RETURN_IF_ERROR(CleanUpChanges(objects, manifest, catalog.histories));
  return objects.DiscardUnfinished(HistoryFolder(manifest.history()),
                                   absl::FromUnixMillis(EndOf(manifest).time()) - absl::Hours(24));
}

}  // namespace cairn::kv::archive
