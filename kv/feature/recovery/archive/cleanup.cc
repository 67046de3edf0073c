#include "kv/feature/recovery/archive/cleanup.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <span>

#include "kv/feature/recovery/archive/base_backup.h"
#include "kv/feature/recovery/archive/catalog.h"
#include "kv/feature/recovery/archive/clock_periods.h"
#include "raft/base/assert.h"

namespace cairn::kv::recovery::archive {
namespace {

constexpr std::uint64_t kMergedBytes = 8 << 20;

bool NeedsSegments(const pb::Manifest& manifest, const SegmentRange& range) {
  return range.last >= manifest.spans(0).first_segment() &&
         std::ranges::count(manifest.runs(), range.run, &pb::Run::id) > 0;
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

// Deletions are collected, because a bucket takes many in one request.
class CleanupPass {
 public:
  // `catalog` has the manifests that share the history's folder.
  CleanupPass(ObjectStore& objects, const pb::Manifest& manifest, const Catalog& catalog,
              RecentSegments* recent)
      : objects_(objects), manifest_(manifest), catalog_(catalog), recent_(recent) {}

  absl::Status Run(const Inventory& inventory, bool write_once) {
    CollectExpiredBases(inventory);
    CollectExpiredChanges(inventory.changes);
    if (write_once) {
      for (const pb::Manifest& old : catalog_.superseded) {
        if (EndOf(old).segment() < manifest_.spans(0).first_segment()) CollectManifest(old);
      }
      return DeleteCollected();
    }
    absl::Status status = CollectMergedParts(inventory.changes);
    CAIRN_RETURN_IF_ERROR(DeleteCollected());  // A merge may need the space.
    for (std::span rest(inventory.changes.objects); !rest.empty();) {
      const std::size_t count = MergeLength(manifest_, rest);
      const absl::Status merged = Merge(rest.first(count));
      if (!IsColdObject(merged)) status.Update(merged);
      if (!merged.ok() && !absl::IsDataLoss(merged) && !IsColdObject(merged)) break;
      rest = rest.subspan(count);
    }
    CollectSupersededManifests();
    status.Update(DeleteCollected());
    return status;
  }

 private:
  [[nodiscard]] std::string NameOf(const ChangesObject& object) const {
    return object.range.Name(manifest_.history());
  }

  absl::Status DeleteCollected() {
    return unneeded_.empty() ? absl::OkStatus() : objects_.DeleteAll(std::exchange(unneeded_, {}));
  }

  void CollectSupersededManifests() {
    // Until the successor has filled both slots, they are its substitute.
    if (manifest_.recovered() || LastRun(manifest_).version() < 2) return;
    for (const pb::Manifest& old : catalog_.superseded) CollectManifest(old);
  }

  void CollectManifest(const pb::Manifest& old) {
    unneeded_.insert(unneeded_.end(), {ManifestCopyName(old), ManifestName(old, 0), ManifestName(old, 1)});
  }

  void CollectExpiredBases(const Inventory& inventory) {
    if (manifest_.spans(0).bases().empty()) return;
    std::set<std::uint64_t> needed;
    for (const pb::Manifest& branch : catalog_.histories) {
      for (const pb::Span& span : branch.spans()) {
        for (const pb::Base& base : span.bases()) needed.insert(base.id());
      }
    }
    // A later base may be waiting to be listed.
    const std::uint64_t limit = manifest_.spans(0).bases(0).position().index();
    for (const auto& [name, bytes] : inventory.bases) {
      const std::optional<pb::Base> base = ParseBaseName(manifest_.history(), name);
      if (base && base->position().index() < limit && !needed.contains(base->id())) unneeded_.push_back(name);
    }
  }

  void CollectExpiredChanges(const ChangesListing& listing) {
    for (const ChangesObject& object : listing.objects) {
      const auto needs = [&](const pb::Manifest& branch) { return NeedsSegments(branch, object.range); };
      if (object.range.last < manifest_.spans(0).first_segment() &&
          std::ranges::none_of(catalog_.histories, needs))
        unneeded_.push_back(NameOf(object));
    }
  }

  // The parts that an interrupted merge has left go only if its result is intact.
  absl::Status CollectMergedParts(const ChangesListing& listing) {
    absl::Status status;
    for (const ChangesObject& whole : listing.objects) {
      std::vector<std::string> parts;
      for (const ChangesObject& part : listing.redundant) {
        if (part.range.run == whole.range.run && part.range.first >= whole.range.first &&
            part.range.last <= whole.range.last)
          parts.push_back(NameOf(part));
      }
      if (parts.empty()) continue;
      const absl::Status intact = ReadSegments(objects_, manifest_.history(), whole.range).status();
      if (intact.ok()) {
        unneeded_.insert(unneeded_.end(), parts.begin(), parts.end());
      } else if (!IsColdObject(intact)) {
        status.Update(ObjectError(NameOf(whole), intact));
      }
    }
    return status;
  }

  absl::StatusOr<std::string> FrameOfPart(const ChangesObject& part) {
    CAIRN_ASSERT(part.range.first == part.range.last, "{} is merged already", NameOf(part));
    if (auto frame = recent_ != nullptr ? recent_->Take(NameOf(part)) : std::nullopt)
      return *std::move(frame);
    const auto segments = ReadSegments(objects_, manifest_.history(), part.range);
    if (!segments.ok()) return ObjectError(NameOf(part), segments.status());
    return EncodeFrame(segments->front());
  }

  absl::Status Merge(std::span<const ChangesObject> parts) {
    if (parts.size() < 2) return absl::OkStatus();
    ChangesObject merged = parts.front();
    merged.range.last = parts.back().range.last;
    CAIRN_ASSERT(merged.range.last - merged.range.first + 1 == parts.size(), "{} of {} parts", NameOf(merged),
                 parts.size());
    CAIRN_ASSERT(merged.range.last < EndOf(manifest_).segment(), "{} is beyond the end", NameOf(merged));
    std::string bytes;
    for (const ChangesObject& part : parts) {
      CAIRN_ASSERT(part.range.run == merged.range.run, "{} in {}", NameOf(part), NameOf(merged));
      CAIRN_ASSIGN_OR_RETURN(const std::string frame, FrameOfPart(part));
      bytes += frame;
    }
    CAIRN_RETURN_IF_ERROR(objects_.Put(NameOf(merged), bytes));
    for (const ChangesObject& part : parts) unneeded_.push_back(NameOf(part));
    return absl::OkStatus();
  }

  ObjectStore& objects_;
  const pb::Manifest& manifest_;
  const Catalog& catalog_;
  RecentSegments* const recent_;
  std::vector<std::string> unneeded_;
};

}  // namespace

absl::Status CleanUp(ObjectStore& objects, const pb::Manifest& manifest, const Inventory& inventory,
                     RecentSegments* recent, bool write_once) {
  CAIRN_ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(objects, {.cluster = manifest.cluster(),
                                                                      .history = manifest.history()}));
  if (catalog.histories.empty())
    return absl::UnavailableError("the destination has no manifest of this history");
  return CleanupPass(objects, manifest, catalog, recent).Run(inventory, write_once);
}

namespace {

// The bases that have outlived the retention of all before them, oldest first.
std::vector<const pb::Base*> PossibleFirstBases(const pb::Manifest& manifest, std::int64_t retention) {
  std::vector<const pb::Base*> bases;
  for (const pb::Span& span : manifest.spans()) {
    for (const pb::Base& base : span.bases()) {
      const std::int64_t age = manifest.age() - base.age();
      if (&base != &manifest.spans(0).bases(0) && base.age() != 0 && age > retention) bases.push_back(&base);
      retention = std::max(retention, base.retention());
    }
  }
  return bases;
}

}  // namespace

absl::StatusOr<std::optional<std::uint64_t>> FindNewFirstBase(ObjectStore& objects,
                                                              const pb::Manifest& manifest,
                                                              std::chrono::milliseconds retention,
                                                              Inventory& inventory) {
  const std::vector<const pb::Base*> bases = PossibleFirstBases(manifest, retention.count());
  for (const pb::Base* base : std::views::reverse(bases)) {
    if (!inventory.CheckBase(manifest, *base).ok()) continue;
    absl::Status intact = VerifyBase(objects, manifest.history(), *base, IgnoreProgress);
    if (intact.ok() || IsColdObject(intact)) return std::optional(base->id());
    if (!absl::IsDataLoss(intact) && !absl::IsFailedPrecondition(intact)) return intact;
    inventory.damaged_bases[base->id()] = absl::DataLossError(intact.message());
  }
  return std::nullopt;
}

bool ExpireBefore(pb::Manifest& manifest, std::uint64_t base_id) {
  auto& spans = *manifest.mutable_spans();
  const auto span = std::find_if(spans.begin(), spans.end(), [&](const pb::Span& each) {
    return std::ranges::count(each.bases(), base_id, &pb::Base::id) > 0;
  });
  if (span == spans.end()) return false;
  spans.erase(spans.begin(), span);
  auto& bases = *spans[0].mutable_bases();
  while (bases[0].id() != base_id) bases.erase(bases.begin());
  const pb::Position& first = bases[0].position();
  CAIRN_ASSERT(first.segment() >= spans[0].first_segment(), "base at {} in a span from {}", first.segment(),
               spans[0].first_segment());
  spans[0].set_first_segment(first.segment());
  const std::uint64_t first_run = RunOfSegment(manifest, first.segment());
  auto& runs = *manifest.mutable_runs();
  while (runs.size() > 2 && runs[2].first_segment() < first.segment()) runs.erase(runs.begin());
  CAIRN_ASSERT(RunOfSegment(manifest, first.segment()) == first_run, "run {:x} is still needed", first_run);
  ExpireClockPeriods(manifest, first.index());
  return true;
}

}  // namespace cairn::kv::recovery::archive
