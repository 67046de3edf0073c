#include "kv/recovery/archive/retention.h"

#include <algorithm>
#include <ranges>

#include "kv/recovery/archive/base_backup.h"
#include "kv/recovery/archive/clock_periods.h"
#include "raft/base/assert.h"

namespace cairn::kv::recovery::archive {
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
    if (intact.ok()) return std::optional(base->id());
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
