#include "jepsen/run/fault_schedule.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kHealthyTimeout{60'000};  // For all members to serve once no fault is active.

bool NeedsHealthyCluster(Layer layer) {
  return layer == Layer::kMembers || layer == Layer::kDamage || layer == Layer::kExclusive;
}

}  // namespace

bool FaultSchedule::CanOverlap(Layer a, Layer b) const {
  if (a == b || a == Layer::kExclusive || b == Layer::kExclusive) return false;
  if (NeedsHealthyCluster(a) && NeedsHealthyCluster(b)) return false;
  return parts_.overlap_member_changes || (a != Layer::kMembers && b != Layer::kMembers);
}

absl::Status FaultSchedule::Run(std::chrono::seconds time) {
  const auto end = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < end) {
    ShowActiveFaults();
    CAIRN_RETURN_IF_ERROR(MonitorFor(milliseconds(rng_.Between(200, 2000))));
    absl::Status status;
    const std::vector<const NemesisKind*> drawn = Draw();
    for (const NemesisKind* kind : drawn) {
      status = Begin(*kind);
      if (!status.ok()) break;
      ShowActiveFaults();
      // Often the next fault follows at once, while the cluster still reacts to this one.
      const milliseconds hold(kind != drawn.back() && rng_.Chance(1, 2) ? rng_.Below(500)
                                                                        : rng_.Between(300, 4000));
      if (status = MonitorFor(hold); !status.ok()) break;
    }
    // Heal even after an error, since the final checks need a fault-free cluster.
    const absl::Status ended = EndAll();
    CAIRN_RETURN_IF_ERROR(status);
    CAIRN_RETURN_IF_ERROR(ended);
  }
  return absl::OkStatus();
}

// Draws one to three compatible faults.
std::vector<const NemesisKind*> FaultSchedule::Draw() {
  std::vector<const NemesisKind*> drawn;
  while (!kinds_.empty() && (drawn.empty() || (drawn.size() < 3 && rng_.Chance(1, 2)))) {
    const NemesisKind* const kind = kinds_[rng_.Below(kinds_.size())];
    const bool fits = std::ranges::all_of(
        drawn, [&](const NemesisKind* other) { return CanOverlap(other->layer, kind->layer); });
    if (!fits) break;
    // Faults end in reverse order, so the first one begins and ends without the others.
    drawn.insert(NeedsHealthyCluster(kind->layer) ? drawn.begin() : drawn.end(), kind);
  }
  return drawn;
}

absl::Status FaultSchedule::Begin(const NemesisKind& kind) {
  if (NeedsHealthyCluster(kind.layer)) CAIRN_RETURN_IF_ERROR(parts_.cluster.WaitAllServing(kHealthyTimeout));
  CAIRN_RETURN_IF_ERROR(parts_.monitor.Check());
  if (kind.layer == Layer::kDamage) parts_.monitor.set_damage_expected(true);
  Rng rng(rng_.Next());  // How much a fault draws depends on timing, and must not shift the schedule.
  Fault fault{.kind = &kind, .nemesis = kind.make(), .record = {}, .start = parts_.recorder.Now()};
  absl::StatusOr<FaultRecord> record = fault.nemesis->Begin(parts_.cluster, rng);
  if (!record.ok()) return Annotate(record.status(), kind.name);
  fault.record = *std::move(record);
  faults_.push_back(std::move(fault));
  return absl::OkStatus();
}

absl::Status FaultSchedule::EndAll() {
  absl::Status first;
  bool alone = false;
  while (!faults_.empty()) {
    Fault& fault = faults_.back();
    const absl::Status status = Annotate(fault.nemesis->End(parts_.cluster), fault.kind->name);
    if (first.ok()) first = status;
    if (status.ok()) fault.record.outcome = fault.nemesis->outcome();
    parts_.log.Write(fault.kind->name, fault.record, fault.start, parts_.recorder.Now());
    alone = alone || NeedsHealthyCluster(fault.kind->layer);
    faults_.pop_back();
  }
  // A member that lost data must recover before the next fault.
  if (first.ok() && alone) first = parts_.cluster.WaitAllServing(kHealthyTimeout);
  first.Update(parts_.monitor.Check());
  if (first.ok()) parts_.monitor.set_damage_expected(false);
  return first;
}

absl::Status FaultSchedule::MonitorFor(milliseconds time) {
  const auto end = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < end) {
    CAIRN_RETURN_IF_ERROR(parts_.cluster.CheckAlive());
    CAIRN_RETURN_IF_ERROR(parts_.monitor.Check());
    if (!Pause(milliseconds(50))) return absl::CancelledError("interrupted");
  }
  return absl::OkStatus();
}

void FaultSchedule::ShowActiveFaults() {
  std::string words;
  for (const Fault& fault : faults_) {
    words += fmt::format("{}{}: {}", words.empty() ? "" : "; ", fault.kind->name, fault.record.detail);
  }
  parts_.progress.SetStatus(words.empty() ? fmt::format("{} faults so far", parts_.log.count()) : words);
}

}  // namespace cairn::jepsen
