#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "kv/api/async/sleep.h"
#include "kv/api/async/worker.h"
#include "kv/api/protocol/peer_calls.h"
#include "kv/api/protocol/peer_messages.h"
#include "kv/health/health_policy.h"
#include "kv/membership/peer_channel.h"
#include "kv/node/parts/parts.h"
#include "kv/node/resources/run_queue.h"
#include "kv/telemetry/log/log.h"

namespace cairn::kv::node {
namespace {

constexpr char kCompareHealthPath[] = "/cairn.kv.v1.MemberHealth/Compare";
constexpr std::chrono::milliseconds kExchangeTimeout{1500};
constexpr std::chrono::seconds kExchangeInterval{1};
constexpr std::chrono::seconds kReleaseCheckInterval{30};
constexpr std::chrono::minutes kFlushTimeout{1};  // While it blocks no write.
constexpr std::uint64_t kMaxUnappliedToServe = 20000;

std::chrono::microseconds ProcessCpuTime() {
  timespec time{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_nsec / 1000);
}

// Runs the HealthPolicy on the thread "cairn-watchdog", which touches no disk, and so does not log either.
class Watchdog final : public Part {
 public:
  explicit Watchdog(PartContext& member) : member_(member) {
    member.is_degraded = [this](raft::NodeId id) { return !DegradationOf(id).empty(); };
  }

  void Extend(ApiDependencies& api) override { api.degradation = degradation_; }

  void Start() override {
    run_queue_ = RunQueueMeter({"cairn-replica", "cairn-peers", "cairn-log", "cairn-apply"});
    thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
    pthread_setname_np(thread_.native_handle(), "cairn-watchdog");
  }

  absl::Status Step(const Tick& tick) override {
    std::uint64_t opened = 0;
    for (const raft::PeerStats& peer : tick.transport.peers) opened += peer.streams_opened * peer.id.value();
    streams_ = opened;
    return absl::OkStatus();
  }

  void Stop(Stage /*stage*/, bool /*graceful*/) override {
    stopping_ = true;
    thread_ = {};
  }

  bool ServePeer(raft::UnaryRequest& request) override;
  void Describe(cairn::v1::MemberDetails& details) const override;

  void AddMetrics(api::MetricFamilies& out) override {
    out.Gauge("cairn_member_degraded",
              "1 while this member is stalled or starved of CPU, and the others are not.",
              degradation_->is_degraded() ? 1 : 0);
  }

 private:
  void Run(const std::stop_token& stop);
  [[nodiscard]] health::Sample TakeProgress(const raft::GroupStatus& status);
  void Check(const std::stop_token& stop);
  void ExchangeReports(const Members& members, const std::stop_token& stop);
  void Act(health::HealthPolicy::Decision decision);
  void AddReport(const v1::HealthReport& report);
  [[nodiscard]] v1::HealthReport OwnReport() const;
  [[nodiscard]] std::string DegradationOf(raft::NodeId id) const;

  const PartContext& member_;
  const raft::TlsCredentialsFor tls_ = member_.tls.outbound();
  const std::shared_ptr<Degradation> degradation_ = std::make_shared<Degradation>();
  std::atomic<std::uint64_t> streams_{0};  // Changes when a peer connects.
  std::atomic<bool> stopping_{false};

  mutable absl::Mutex mu_;
  health::HealthPolicy policy_ ABSL_GUARDED_BY(mu_){member_.settings.leader_priority};
  std::set<raft::NodeId> upgraded_ ABSL_GUARDED_BY(mu_);  // The peers that have sent a report.

  // The thread's own. While `exchanging_` is set, `caller_` has the channels.
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels_;  // A starved member connects slowly.
  health::Time exchanged_at_;
  health::Time next_transfer_;
  std::uint64_t streams_at_exchange_ = 0;
  bool round_is_new_ = false;
  std::uint64_t flushes_ = 0;
  raft::Index applied_;
  raft::Index flush_target_;
  std::optional<RunQueueMeter> run_queue_;

  std::atomic<bool> exchanging_{false};
  api::Worker caller_{1};
  api::Worker logger_{16};
  std::jthread thread_;
};

void Watchdog::Run(const std::stop_token& stop) {
  for (; !stop.stop_requested(); api::SleepUnlessStopped(stop, health::kSampleInterval)) Check(stop);
}

health::Sample Watchdog::TakeProgress(const raft::GroupStatus& status) {
  const raft::ReplicaMetrics& metrics = member_.replica.metrics();
  // A flush covers at least what was applied at the sample before it.
  if (const std::uint64_t flushes = metrics.snapshot_points; std::exchange(flushes_, flushes) != flushes)
    flush_target_ = applied_;
  applied_ = status.applied;
  const raft::Index flushed = member_.database().state_machine().flushed().index;
  const RunQueueMeter::Totals queue = run_queue_->Read();
  // Operators raise the election timeout for slow log disks.
  const auto log_timeout = std::max(health::kStallTimeout, 8 * member_.settings.election_timeout);
  return {
      .time = std::chrono::steady_clock::now(),
      .duties = {{.name = status.log_waits_since ? "writing the log" : nullptr,
                  .progress = status.log_waits_since.value_or(0),
                  .timeout = log_timeout},
                 {.name = status.applied < status.commit ? "applying entries" : nullptr,
                  .progress = status.applied.value()},
                 {.name = status.flush_overdue ? "flushing the store" : nullptr, .progress = flushed.value()},
                 {.name = flushed < flush_target_ ? "flushing the store" : nullptr,
                  .progress = flushed.value(),
                  .blocks_requests = false,
                  .timeout = kFlushTimeout},
                 {.name = member_.jobs.job(), .progress = member_.jobs.entries(), .blocks_requests = false}},
      .timer_wakeups = metrics.timer_wakeups,
      .timer_delay = std::chrono::microseconds(metrics.timer_delay_micros.load()),
      .cpu_time = ProcessCpuTime(),
      .time_slices = queue.time_slices,
      .run_queue_wait = std::chrono::duration_cast<std::chrono::microseconds>(queue.wait)};
}

void Watchdog::Check(const std::stop_token& stop) {
  const raft::GroupStatus status = member_.replica.status();
  const std::shared_ptr<const Members> members = member_.database().members();
  const bool serves = status.leader && !member_.storage.corruption_state().is_corrupt() &&
                      status.commit.value() - status.applied.value() <= kMaxUnappliedToServe;
  health::Sample sample = TakeProgress(status);
  const health::Time now = sample.time;
  const absl::MutexLock lock(&mu_);
  policy_.AddSample(std::move(sample), status, serves);

  // An earlier release would keep the idle time of an entry that it discards (ADR 8).
  std::erase_if(upgraded_, [&](raft::NodeId id) { return !status.config.Contains(id); });
  const bool all_upgraded = upgraded_.size() + 1 == status.config.All().size();
  const bool checks_releases =
      status.is_leader() &&
      (streams_ != streams_at_exchange_ || (!all_upgraded && now - exchanged_at_ >= kReleaseCheckInterval));
  member_.replica.AllowIdleTime(status.is_leader() && all_upgraded && !checks_releases);

  if (exchanging_) return;  // A decision needs the whole round.
  if (!policy_.wants_reports()) channels_.clear();
  // The decision comes first after a round, since the next may be due at once.
  if (std::exchange(round_is_new_, false) || !(policy_.wants_reports() || checks_releases) ||
      now - exchanged_at_ < kExchangeInterval)
    return Act(policy_.Decide({.members = *members, .raft = status}));
  exchanged_at_ = now;
  if (const std::uint64_t streams = streams_; std::exchange(streams_at_exchange_, streams) != streams)
    upgraded_.clear();  // A peer may have been downgraded.
  exchanging_ = round_is_new_ = true;
  caller_.Run([this, members, stop] {
    ExchangeReports(*members, stop);
    exchanging_ = false;
  });
}

void Watchdog::ExchangeReports(const Members& members, const std::stop_token& stop) {
  std::vector<api::PeerTarget> targets;
  for (const MemberInfo& peer : members.members) {
    if (peer.id == member_.self()) continue;
    for (const std::string& url : peer.peer_urls) {
      std::shared_ptr<grpc::Channel>& channel = channels_[url];
      if (channel == nullptr) channel = DialMember(url, tls_).value_or(nullptr);
      if (channel != nullptr) targets.push_back({.member = peer.id.value(), .url = url, .channel = channel});
    }
  }
  for (const auto& result :
       api::CallPeers<v1::HealthReport>(targets, kCompareHealthPath, OwnReport(), kExchangeTimeout, stop)) {
    if (result.status.ok()) AddReport(result.response);
    // A new channel has no reconnect backoff.
    if (result.status.error_code() == grpc::StatusCode::UNAVAILABLE) channels_.erase(result.target.url);
  }
}

void Watchdog::Act(health::HealthPolicy::Decision decision) {
  // A transfer that fails holds writes for an election timeout.
  const health::Time now = std::chrono::steady_clock::now();
  if (now < next_transfer_) decision.transfer_to.reset();
  if (decision.transfer_to) next_transfer_ = now + 3 * member_.settings.election_timeout;
  const bool was_degraded = degradation_->is_degraded();
  degradation_->Set(decision.level, decision.cause);
  const bool degraded = degradation_->is_degraded();
  if (decision.transfer_to)
    member_.replica.TransferLeadership(decision.transfer_to, [](const absl::Status& /*retried*/) {});
  if (degraded == was_degraded && !decision.transfer_to) return;
  logger_.Run([=] {
    if (degraded && !was_degraded)
      LogWarning("this member is degraded; its clients should use the others", {{"cause", decision.cause}});
    if (!degraded && was_degraded) LogInfo("this member is no longer degraded");
    if (!decision.transfer_to) return;
    LogInfo(degraded ? "transferring leadership to a healthy member"
                     : "transferring leadership to a member with a higher --leader-priority",
            {{"member", fmt::format("{:x}", *decision.transfer_to)}});
  });
}

v1::HealthReport Watchdog::OwnReport() const {
  const absl::MutexLock lock(&mu_);
  v1::HealthReport report = policy_.own_report();
  if (stopping_) {
    report.set_serves(false);
    report.set_stable(false);
  }
  return report;
}

void Watchdog::AddReport(const v1::HealthReport& report) {
  const raft::NodeId id{report.header().member_id()};
  const raft::GroupStatus status = member_.replica.status();
  if (report.cluster() != status.cluster.value() || id == status.self || !status.config.Contains(id)) return;
  const absl::MutexLock lock(&mu_);
  policy_.AddReport(report);
  upgraded_.insert(id);
}

bool Watchdog::ServePeer(raft::UnaryRequest& request) {
  if (request.method != kCompareHealthPath) return false;
  if (v1::HealthReport caller; ParsePeerRequest(request, caller)) {
    AddReport(caller);
    request.respond(grpc::Status::OK, api::ToByteBuffer(OwnReport()));
  }
  return true;
}

std::string Watchdog::DegradationOf(raft::NodeId id) const {
  if (id == member_.self()) return degradation_->cause();
  const absl::MutexLock lock(&mu_);
  const v1::HealthReport* const report = policy_.ReportOf(id);
  return report != nullptr && report->degraded() ? report->symptom() : "";
}

// A stalled member may be unable to complete its own diagnosis, so its peers report it too.
void Watchdog::Describe(cairn::v1::MemberDetails& details) const {
  const v1::HealthReport own = OwnReport();
  details.set_symptom(own.symptom());
  details.set_degraded(own.degraded());
  for (auto& link : *details.mutable_links()) link.set_degradation(DegradationOf(raft::NodeId{link.to()}));
}

}  // namespace

std::unique_ptr<Part> MakeWatchdog(PartContext& member) { return std::make_unique<Watchdog>(member); }

}  // namespace cairn::kv::node
