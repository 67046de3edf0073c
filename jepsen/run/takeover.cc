// Lets a new cairn cluster follow etcd, and cuts over.
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "jepsen/cluster/server_log.h"
#include "jepsen/run/diverged_etcd.h"
#include "jepsen/run/followed_etcd.h"
#include "jepsen/run/migration.h"
#include "jepsen/run/repeated_faults.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::chrono::milliseconds kTakeoverDowntime{700};
// A paused or partitioned leader should return only after its successor has finished the work.
constexpr std::chrono::milliseconds kOldLeaderAbsence{5'000};

bool IsBefore(const StepFault& fault, std::string_view step) {
  return std::ranges::find(kLiveSteps, fault.step()) < std::ranges::find(kLiveSteps, step);
}

absl::Status CheckTakeoverFaults(const std::vector<StepFault>& faults) {
  for (const StepFault& fault : faults) {
    if (fault.kind().action == StepAction::kAbort && IsBefore(fault, "verify"))
      return absl::InvalidArgumentError(fault.description() + ": no cut-over runs in that step");
    if (!IsBefore(fault, "serve") && &fault != &faults.back())
      return absl::InvalidArgumentError(fault.description() + " must come last: that step cannot be undone");
  }
  return absl::OkStatus();
}

class LiveTakeover final : public Migration {
 public:
  LiveTakeover(TortureCluster& cairn, std::vector<StepFault> faults)
      : cairn_(cairn), faults_(std::move(faults)) {}

  absl::Status StartEtcd(const std::string& etcd, const std::string& folder);
  absl::Status Diverge() {
    diverged_ = true;
    return DivergeEtcd(etcd_.cluster());
  }
  void AddClients(WorkloadContext& context) const override {
    context.source_endpoints = etcd_.cluster().endpoints();
    context.source_is_current = [this] { return !cutover_requested_; };
  }
  absl::Status Run(const FaultSchedule::Parts& parts) override;

 private:
  using Kind = CutoverRequest::Kind;

  absl::Status Migrate(const FaultSchedule::Parts& parts);
  // Lets cairn reject the diverged etcd, and then sets the flags that it asks for.
  absl::Status ChooseMajority();
  absl::Status InjectWhileLoading(const FaultSchedule::Parts& parts, StepFault& fault);
  absl::Status InjectInCutover(const FaultSchedule::Parts& parts, StepFault& fault);
  absl::Status CutOverUntil(const std::string& step);
  // Returns the step that the fault hit.
  std::string Begin(const FaultSchedule::Parts& parts, StepFault& fault);
  TortureCluster& TargetOf(const StepFault& fault) { return fault.kind().on_etcd ? etcd_.cluster() : cairn_; }

  // Starts cairn if it is down, and waits until both clusters serve the load.
  absl::Status Settle(const FaultSchedule::Parts& parts);
  absl::Status SlowDown();
  void SetDelay(std::chrono::milliseconds delay);
  // Keeps the cut-over from completing before an abort arrives.
  void CutLinks();
  void RestoreLinks();
  void Request(Kind kind);
  bool RequestEnded();
  absl::Status AwaitRequest();
  // Also returns if the request ends first. Sets leader_.
  absl::Status AwaitStep(const std::string& step);

  TortureCluster& cairn_;
  FollowedEtcd etcd_;
  std::vector<StepFault> faults_;
  StepLog steps_;
  std::size_t leader_ = 0;  // The member that began the awaited step.
  std::size_t etcd_leader_ = 0;
  bool diverged_ = false;
  bool links_cut_ = false;
  bool complete_ = false;
  std::atomic<bool> cutover_requested_ = false;
  std::unique_ptr<CutoverRequest> request_;
};

absl::Status LiveTakeover::StartEtcd(const std::string& etcd, const std::string& folder) {
  CAIRN_RETURN_IF_ERROR(etcd_.Start({.server = etcd,
                                     .nodes = cairn_.size(),
                                     .directory = folder + "/data",
                                     .logs = folder + "/logs",
                                     .flags = EtcdFlags(),
                                     .bare = true,
                                     .name_prefix = "e"}));
  for (std::size_t node = 0; node < cairn_.size(); ++node) {
    cairn_.node(node).program().flags.push_back(
        fmt::format("--follow-etcd={}", JoinText(etcd_.proxy_urls(), ",")));
    steps_.Follow(cairn_.node(node).config().log);
  }
  return etcd_.cluster().WaitAllServing(kStepTimeout);
}

absl::Status LiveTakeover::ChooseMajority() {
  std::vector<ServerLog> logs = cairn_.FollowLogs();
  CAIRN_RETURN_IF_ERROR(cairn_.StartAll());
  std::string advice;
  CAIRN_RETURN_IF_ERROR(cairn_.Await("the comparison of etcd's members", kStepTimeout, [&] {
    for (ServerLog& log : logs) {
      for (const std::string& line : log.NewLines()) {
        if (line.contains("for the majority's data")) advice = line;
      }
    }
    return !advice.empty() || steps_.Find("download");
  }));
  if (advice.empty()) return absl::InternalError("cairn loads from an etcd whose members differ");
  cairn_.KillAll();
  for (std::size_t node = 0; node < cairn_.size(); ++node) {
    for (const std::string flag : {"--trust-etcd-member", "--follow-etcd"})
      cairn_.node(node).program().flags.push_back(fmt::format("{}={}", flag, WordAfter(advice, flag + " ")));
  }
  return absl::OkStatus();
}

// ---- Pace ----

void LiveTakeover::SetDelay(std::chrono::milliseconds delay) {
  etcd_.SetLinks({.delay = delay});
  for (std::size_t node = 0; node < cairn_.size(); ++node) cairn_.node(node).gate().Delay(delay);
}

absl::Status LiveTakeover::SlowDown() {
  // Found in advance, since that takes longer than a step.
  CAIRN_ASSIGN_OR_RETURN(etcd_leader_, etcd_.cluster().FindLeader(kStepTimeout));
  SetDelay(kStepDelay);
  steps_.Skip();
  return absl::OkStatus();
}

void LiveTakeover::CutLinks() {
  links_cut_ = true;
  etcd_.SetLinks({.cut = true});
}

void LiveTakeover::RestoreLinks() {
  if (std::exchange(links_cut_, false)) etcd_.SetLinks({.delay = kStepDelay});
}

absl::Status LiveTakeover::Settle(const FaultSchedule::Parts& parts) {
  SetDelay({});
  CAIRN_RETURN_IF_ERROR(cairn_.StartAll());
  if (!complete_) CAIRN_RETURN_IF_ERROR(etcd_.WaitWritable());
  CAIRN_RETURN_IF_ERROR(cairn_.WaitAllServing(kStepTimeout));
  CAIRN_RETURN_IF_ERROR(WaitForLoad(parts));
  return parts.monitor.Check();
}

// ---- Requests ----

void LiveTakeover::Request(Kind kind) {
  cutover_requested_ = true;
  request_.reset();
  // Neither the leader nor the follower that a fault would hit.
  request_ = std::make_unique<CutoverRequest>(cairn_, kind, leader_ + 2);
}

bool LiveTakeover::RequestEnded() {
  const CutoverRequest::State state = request_->state();
  if (state.accepted || steps_.Find("unfence")) RestoreLinks();
  complete_ = state.complete;
  return state.ended;
}

absl::Status LiveTakeover::AwaitRequest() {
  CAIRN_RETURN_IF_ERROR(
      cairn_.Await("the end of the cut-over", kStepTimeout, [&] { return RequestEnded(); }));
  request_.reset();
  return absl::OkStatus();
}

absl::Status LiveTakeover::AwaitStep(const std::string& step) {
  return cairn_.Await("the step " + step, kStepTimeout, [&] {
    // Only "complete" may be logged after the phase that ends the request.
    const bool ended = request_ != nullptr && RequestEnded() && step != "complete";
    const std::optional<std::size_t> member = steps_.Find(step);
    leader_ = member.value_or(leader_);
    return member || ended;
  });
}

absl::Status LiveTakeover::CutOverUntil(const std::string& step) {
  Request(Kind::kCutover);
  if (step != "verify") {  // That step has many round trips, so it is slowed only if it is the target.
    etcd_.SetLinks({});
    CAIRN_RETURN_IF_ERROR(AwaitStep("hold"));
    SetDelay(kStepDelay);
  }
  if (step == "unfence") {
    CAIRN_RETURN_IF_ERROR(AwaitStep("catch-up"));
    CutLinks();
    steps_.Skip();
    Request(Kind::kAbort);
  }
  return AwaitStep(step);
}

// ---- Faults ----

std::string LiveTakeover::Begin(const FaultSchedule::Parts& parts, StepFault& fault) {
  fault.Begin(parts, TargetOf(fault), fault.kind().on_etcd ? etcd_leader_ : leader_);
  return steps_.Current(leader_);
}

absl::Status LiveTakeover::InjectWhileLoading(const FaultSchedule::Parts& parts, StepFault& fault) {
  if (cairn_.node(0).running()) {  // It has loaded before, so it needs a reason to load again.
    const Nanoseconds start = parts.recorder.Now();
    cairn_.KillAll();
    CAIRN_RETURN_IF_ERROR(etcd_.CompactNewWrites(parts.recorder));
    parts.log.Write("compact", {.node = {}, .detail = "etcd, while cairn is down"}, start,
                    parts.recorder.Now());
  }
  CAIRN_RETURN_IF_ERROR(SlowDown());
  CAIRN_RETURN_IF_ERROR(cairn_.StartAll());
  CAIRN_RETURN_IF_ERROR(AwaitStep(fault.step()));
  const std::string hit = Begin(parts, fault);
  Pause(fault.kind().action == StepAction::kKill ? kTakeoverDowntime : 2 * kTakeoverDowntime);
  fault.Record(parts, hit);
  return fault.Heal(TargetOf(fault));
}

absl::Status LiveTakeover::InjectInCutover(const FaultSchedule::Parts& parts, StepFault& fault) {
  CAIRN_RETURN_IF_ERROR(SlowDown());
  CAIRN_RETURN_IF_ERROR(CutOverUntil(fault.step()));
  if (!steps_.Find(fault.step())) {
    fault.RecordMiss(parts);
    return AwaitRequest();
  }
  const bool more_faults = &fault != &faults_.back();
  if (more_faults) CutLinks();
  const std::string hit = Begin(parts, fault);
  Request(more_faults || fault.kind().action == StepAction::kAbort ? Kind::kAbort : Kind::kCutover);
  PollUntil(fault.kind().action == StepAction::kKill ? kTakeoverDowntime : kOldLeaderAbsence,
            [&] { return RequestEnded(); });
  fault.Record(parts, hit);
  CAIRN_RETURN_IF_ERROR(fault.Heal(TargetOf(fault)));
  return AwaitRequest();
}

absl::Status LiveTakeover::Migrate(const FaultSchedule::Parts& parts) {
  Pause(kTakeoverDowntime);  // Gives the first snapshot some history.
  if (diverged_) CAIRN_RETURN_IF_ERROR(ChooseMajority());
  if (faults_.empty() || !IsBefore(faults_.front(), "verify")) CAIRN_RETURN_IF_ERROR(Settle(parts));
  for (StepFault& fault : faults_) {
    if (complete_) {  // An abort came too late.
      fault.RecordMiss(parts);
      continue;
    }
    parts.progress.SetStatus(fault.description());
    absl::Status status =
        IsBefore(fault, "verify") ? InjectWhileLoading(parts, fault) : InjectInCutover(parts, fault);
    if (status.ok()) status = Settle(parts);
    CAIRN_RETURN_IF_ERROR(Annotate(status, fault.description()));
  }
  Request(Kind::kCutover);
  CAIRN_RETURN_IF_ERROR(AwaitRequest());
  return etcd_.CheckFenced();
}

absl::Status LiveTakeover::Run(const FaultSchedule::Parts& parts) {
  absl::Status status = Migrate(parts);
  if (request_ != nullptr) {
    status = {status.code(),
              fmt::format("{} (last response: {})", MessageOf(status), request_->state().last_response)};
    request_.reset();
  }
  SetDelay({});
  return status;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Migration>> PrepareTakeover(const MigrationOptions& options,
                                                           TortureCluster& cluster,
                                                           const std::string& folder) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<StepFault> faults, StepFault::Select(options, kLiveSteps));
  CAIRN_RETURN_IF_ERROR(CheckTakeoverFaults(faults));
  auto takeover = std::make_unique<LiveTakeover>(cluster, std::move(faults));
  CAIRN_RETURN_IF_ERROR(Annotate(takeover->StartEtcd(options.etcd, folder), "etcd does not start"));
  if (options.diverged) CAIRN_RETURN_IF_ERROR(takeover->Diverge());
  return takeover;
}

}  // namespace cairn::jepsen
