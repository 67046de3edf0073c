#include "jepsen/run/fault_schedule.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "raft/base/join_text.h"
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
  if (record.missed) line["missed"] = true;
  if (!record.missed) injected_.emplace(fault);
  if (!record.outcome.empty()) ++outcomes_[record.outcome];
  file_ << DumpJson(line) << std::endl;  // Flushed, in case the run is killed.
  spans_.push_back({.start = start, .end = end, .name = fmt::format("{} ({})", fault, record.detail)});
}

std::string FaultLog::Around(Nanoseconds time) const {
  std::vector<std::string> active;
  const Span* latest = nullptr;
  for (const Span& span : spans_) {
    if (span.start <= time && time <= span.end) active.push_back(span.name);
    if (span.end < time) latest = &span;
  }
  if (!active.empty()) return "during " + JoinText(active, " and ");
  if (latest == nullptr) return "before the first fault";
  return fmt::format("{:.1f} s after the end of {}", static_cast<double>(time - latest->end) / 1e9,
                     latest->name);
}

std::string FaultLog::Outcomes() const {
  std::string text;
  for (const auto& [outcome, times] : outcomes_)
    text += fmt::format("{}{}: {}", text.empty() ? "" : ", ", outcome, times);
  return text;
}

bool IsMet(const Selection::Request& request, const FaultLog& log) {
  return std::ranges::any_of(request.kinds,
                             [&](const NemesisKind* kind) { return log.injected().contains(kind->name); });
}

namespace {

using std::chrono::milliseconds;

constexpr milliseconds kHealthyTimeout{60'000};  // For all members to serve once no fault is active.

constexpr std::chrono::seconds kTimeForOpening{30};
constexpr int kMaxOvertimeAttempts = 5;  // For each word of --nemesis.

}  // namespace

absl::Status FaultSchedule::Run(std::chrono::seconds time) {
  const auto end = std::chrono::steady_clock::now() + time;
  FaultDeck deck(
      selection_.kinds,
      {.opens_at_leader = time >= kTimeForOpening, .overlap_member_changes = parts_.overlap_member_changes},
      rng_);
  while (!parts_.is_cut_short() && (std::chrono::steady_clock::now() < end || deck.is_opening() ||
                                    std::ranges::any_of(parts_.workloads, &Workload::NeedsMoreTime))) {
    ShowActiveFaults();
    if (std::ranges::all_of(parts_.workloads, &Workload::WantsFaults)) {
      CAIRN_RETURN_IF_ERROR(Rest());
      CAIRN_RETURN_IF_ERROR(RunRound(deck.Draw()));
    } else {
      CAIRN_RETURN_IF_ERROR(MonitorFor(milliseconds(50)));
    }
  }
  for (const Selection::Request& request : selection_.requests) {
    for (int attempt = 0;
         attempt < kMaxOvertimeAttempts && !parts_.is_cut_short() && !IsMet(request, parts_.log); ++attempt) {
      CAIRN_RETURN_IF_ERROR(Rest());
      CAIRN_RETURN_IF_ERROR(RunRound({.kinds = {request.kinds[rng_.Below(request.kinds.size())]}}));
    }
  }
  return absl::OkStatus();
}

absl::Status FaultSchedule::Rest() { return MonitorFor(milliseconds(rng_.Between(200, 2000))); }

absl::Status FaultSchedule::RunRound(const FaultDeck::Round& round) {
  absl::Status status;
  for (const NemesisKind* kind : round.kinds) {
    if (parts_.is_cut_short()) break;
    status = Begin(*kind, round.at_leader);
    if (!status.ok()) break;
    ShowActiveFaults();
    // Often the next fault follows at once, while the cluster still reacts to this one. One at the leader
    // outlasts an election, also of etcd, and the shortest lease.
    const bool is_followed = kind != round.kinds.back() && rng_.Chance(1, 2);
    const milliseconds hold(is_followed
                                ? rng_.Below(500)
                                : rng_.Between(round.at_leader ? 4000 : 300, round.at_leader ? 5000 : 4000));
    if (status = MonitorFor(hold); !status.ok()) break;
  }
  // Heal even after an error, since the final checks need a fault-free cluster.
  status.Update(EndAll());
  CAIRN_RETURN_IF_ERROR(status);
  for (const std::unique_ptr<Workload>& workload : parts_.workloads) workload->OnRoundEnded();
  return absl::OkStatus();
}

absl::Status FaultSchedule::Begin(const NemesisKind& kind, bool at_leader) {
  if (at_leader || NeedsHealthyCluster(kind.layer))
    CAIRN_RETURN_IF_ERROR(parts_.cluster.WaitAllServing(kHealthyTimeout));
  CAIRN_RETURN_IF_ERROR(parts_.monitor.Check());
  if (kind.layer == Layer::kDamage || kind.layer == Layer::kOldData) parts_.monitor.set_damage_expected(true);
  if (kind.layer == Layer::kNewCluster) parts_.monitor.SetNewClusterExpected(true);
  Rng rng(rng_.Next());  // How much a fault draws depends on timing, and must not shift the schedule.
  Fault fault{.kind = &kind,
              .nemesis = at_leader ? MakeNemesis(kind.at_leader) : MakeNemesis(kind),
              .record = {},
              .start = parts_.recorder.Now()};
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
  while (std::chrono::steady_clock::now() < end && !parts_.is_cut_short()) {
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
