#include "kv/recovery/archive/find_target.h"

#include <fmt/format.h>

#include <ranges>

#include "kv/recovery/archive/find_time.h"
#include "kv/recovery/archive/lost_manifests.h"
#include "raft/base/assert.h"

namespace cairn::kv::recovery::archive {
namespace {

// Without a revision, the newest state.
std::optional<Target> TargetIn(const pb::Manifest& manifest, const Revision* revision) {
  for (const pb::Span& span : std::views::reverse(manifest.spans())) {
    if (span.bases().empty()) continue;
    const pb::Position& first = span.bases(0).position();
    Target target{.manifest = &manifest, .span = &span, .revision = Revision{span.end().revision()}};
    if (revision != nullptr) {
      if (revision->value() < first.revision() || *revision > target.revision) continue;
      target.revision = *revision;
      return target;
    }
    target.time = kMaxWallTime;
    target.index = UINT64_MAX;
    return target;
  }
  return std::nullopt;
}

std::string DescribeMoment(const std::optional<Moment>& moment, WallTime now) {
  if (!moment) return "a state to restore";
  if (const auto* revision = std::get_if<Revision>(&*moment)) return fmt::format("revision {}", *revision);
  return "the time " + FormatWallTime(TimeOfMoment(*moment, now));
}

}  // namespace

absl::StatusOr<Target> FindTarget(ObjectStore& objects, const Catalog& catalog, std::string_view id,
                                  const std::optional<Moment>& moment, WallTime now,
                                  const Progress& progress) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<const pb::Manifest*> histories, catalog.Find(id));
  // The only one that has the moment may still be that of another cluster.
  if (histories.size() > 1)
    return absl::InvalidArgumentError(
        "the archive has several histories; choose one with --archive-history:" + catalog.Describe());
  if (!moment) CAIRN_RETURN_IF_ERROR(CheckEndIsNewest(objects, *histories.front()));
  const Revision* revision = moment ? std::get_if<Revision>(&*moment) : nullptr;
  const bool by_time = moment && revision == nullptr;
  CAIRN_ASSIGN_OR_RETURN(
      const std::optional<Target> found,
      by_time ? FindTime(objects, *histories.front(), TimeOfMoment(*moment, now), now, progress)
              : TargetIn(*histories.front(), revision));
  if (!found) {
    const bool after_end = by_time && TimeOfMoment(*moment, now).value() > EndOf(*histories.front()).time();
    return absl::OutOfRangeError(fmt::format(
        "{} does not have {}{}; the archive holds:{}",
        id.empty() ? "the archive" : fmt::format("history {}", id), DescribeMoment(moment, now),
        after_end ? " (its end may be a minute old while nothing changes, and `now` means that end)" : "",
        catalog.Describe()));
  }
  CAIRN_ASSERT(!BasesFor(*found).empty(), "no base for revision {}", found->revision);
  return *found;
}

}  // namespace cairn::kv::recovery::archive
