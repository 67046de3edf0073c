#include "jepsen/run/fault_schedule.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::jepsen {

absl::StatusOr<std::unique_ptr<FaultLog>> FaultLog::Create(const std::string& path) {
  std::ofstream file(path);
  if (!file) return absl::UnavailableError("cannot write " + path);
  return std::unique_ptr<FaultLog>(new FaultLog(std::move(file)));
}

void FaultLog::Write(std::string_view fault, const FaultRecord& record, Nanoseconds start, Nanoseconds end) {
  nlohmann::ordered_json line = {{"fault", fault}};
  if (record.node) line["node"] = *record.node + 1;
  line["start"] = start;
  line["end"] = end;
  line["detail"] =
      record.outcome.empty() ? record.detail : fmt::format("{} ({})", record.detail, record.outcome);
  if (!record.outcome.empty()) ++outcomes_[record.outcome];
  file_ << DumpJson(line) << std::endl;  // Flushed, in case the run is killed.
  ++count_;
}

std::string FaultLog::Outcomes() const {
  std::string text;
  for (const auto& [outcome, times] : outcomes_)
    text += fmt::format("{}{}: {}", text.empty() ? "" : ", ", outcome, times);
  return text;
}

namespace {

using std::chrono::milliseconds;

constexpr milliseconds kHealthyTimeout{60'000};  // For all members to serve once no fault is active.

bool OverlapsNothing(Layer layer) {
  return layer == Layer::kExclusive || layer == Layer::kOldData || layer == Layer::kNewCluster;
}

bool NeedsHealthyCluster(Layer layer) {
  return layer == Layer::kMembers || layer == Layer::kDamage || OverlapsNothing(layer);
}

}  // namespace

bool FaultSchedule::CanOverlap(Layer a, Layer b) const {
  if (a == b || OverlapsNothing(a) || OverlapsNothing(b)) return false;
  if (NeedsHealthyCluster(a) && NeedsHealthyCluster(b)) return false;
  return parts_.overlap_member_changes || (a != Layer::kMembers && b != Layer::kMembers);
}

absl::Status FaultSchedule::Run(std::chrono::seconds time) {
  const auto end = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < end ||
         std::ranges::any_of(parts_.workloads, &Workload::NeedsMoreTime)) {
    ShowActiveFaults();
    if (!std::ranges::all_of(parts_.workloads, &Workload::WantsFaults)) {
      CAIRN_RETURN_IF_ERROR(MonitorFor(milliseconds(50)));
      continue;
    }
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
    for (const std::unique_ptr<Workload>& workload : parts_.workloads) workload->OnRoundEnded();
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
  if (kind.layer == Layer::kDamage || kind.layer == Layer::kOldData) parts_.monitor.set_damage_expected(true);
  if (kind.layer == Layer::kNewCluster) parts_.monitor.SetNewClusterExpected(true);
  Rng rng(rng_.Next());  // How much a fault draws depends on timing, and must not shift the schedule.
  Fault fault{.kind = &kind, .nemesis = MakeNemesis(kind), .record = {}, .start = parts_.recorder.Now()};
  absl::StatusOr<FaultRecord> record = fault.nemesis->Begin(parts_.cluster, rng);
  if (!record.ok()) {
    parts_.log.Write(kind.name, {.node = {}, .detail = std::string(MessageOf(record.status()))}, fault.start,
                     parts_.recorder.Now());
    return Annotate(record.status(), kind.name);
  }
  fault.record = *std::move(record);
  faults_.push_back(std::move(fault));
  return absl::OkStatus();
}

absl::Status FaultSchedule::End(Fault& fault) {
  // A fault that already has a first revision has recovered within Begin().
  const Nanoseconds start = fault.nemesis->first_revision() ? fault.start : parts_.recorder.Now();
  absl::Status status = Annotate(fault.nemesis->End(parts_.cluster), fault.kind->name);
  const Nanoseconds end = parts_.recorder.Now();
  if (status.ok()) fault.record.outcome = fault.nemesis->outcome();
  parts_.log.Write(fault.kind->name, fault.record, fault.start, end);
  if (fault.kind->layer == Layer::kNewCluster) {
    for (const std::unique_ptr<Workload>& workload : parts_.workloads)
      workload->OnNewCluster({.start = start, .end = end, .compacted = fault.nemesis->first_revision()});
  }
  return status;
}

absl::Status FaultSchedule::EndAll() {
  std::vector<SavedSnapshot> snapshots;
  absl::Status first;
  bool alone = false;
  while (!faults_.empty()) {
    Fault& fault = faults_.back();
    first.Update(End(fault));
    std::ranges::move(fault.record.snapshots, std::back_inserter(snapshots));
    alone = alone || NeedsHealthyCluster(fault.kind->layer);
    faults_.pop_back();
  }
  // A member that lost data must recover before the next fault.
  if (first.ok() && alone) first = parts_.cluster.WaitAllServing(kHealthyTimeout);
  first.Update(parts_.monitor.Check());
  CAIRN_RETURN_IF_ERROR(first);
  parts_.monitor.set_damage_expected(false);
  parts_.monitor.SetNewClusterExpected(false);
  for (const SavedSnapshot& snapshot : snapshots)
    CAIRN_RETURN_IF_ERROR(parts_.restore_check.CheckSnapshot(snapshot));
  return absl::OkStatus();
}

absl::Status FaultSchedule::MonitorFor(milliseconds time) {
  const auto end = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < end) {
    CAIRN_RETURN_IF_ERROR(parts_.monitor.Check());
    CAIRN_RETURN_IF_ERROR(parts_.cluster.RunFor(milliseconds(50)));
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
