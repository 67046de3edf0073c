#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cairn/peer_report.pb.h"
#include "kv/api/rpc/peer_call.h"
#include "kv/membership/peer_caller.h"
#include "kv/node/node_options.h"
#include "kv/node/parts/parts.h"
#include "kv/store/stamps/clock_majority.h"
#include "kv/telemetry/log/log.h"
#include "raft/thread/job.h"

namespace cairn::kv::node {
namespace {

constexpr char kReadClockPath[] = "/cairn.kv.v1.Clocks/Read";

// Compares the system clock with those of the peers, and makes RevisionClock follow their majority. A peer
// that does not respond, or is of an earlier release, does not count.
class ClockComparison final : public Part {
 public:
  explicit ClockComparison(const PartContext& member) : member_(member) {}

  void Start() override { job_ = Job(std::bind_front(&ClockComparison::Run, this)); }

  // A new stream may lead to a peer that has just started, and a step outdates what was measured.
  absl::Status Step(const Tick& tick) override {
    std::uint64_t streams = 0;
    for (const raft::PeerStats& peer : tick.transport.peers) streams += peer.streams_opened;
    if (std::exchange(streams_, streams) == streams && !HasStepped()) return absl::OkStatus();
    round_requested_ = true;
    caller_.Wake();
    job_.Wake();
    return absl::OkStatus();
  }

  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kClientsDrained) job_.Stop();
  }

  void Register(api::Backend& backend) override {
    const auto read = [](const api::Backend& /*backend*/, v1::ClockReading reading) {
      reading.set_unix_ms(WallTimeNow().value());
      return reading;
    };
    backend.methods.Add({.path = kReadClockPath,
                         .access = api::AccessLevel::kNothing,
                         .needs = api::Needs::kNone,
                         .peer = api::RespondAtOnce<v1::ClockReading>(read)});
  }

  void Describe(cairn::v1::MemberDetails& details) const override {
    details.set_clock_problem(Problem(correction_ms_, RevisionClock::IsDisputed()));
  }

  void AddMetrics(api::MetricFamilies& out) override {
    out.Gauge("cairn_clock_differs",
              "1 if this member's clock differs by over 1 s from half of the members' or more.",
              correction_ms_ != 0 || RevisionClock::IsDisputed() ? 1 : 0);
  }

 private:
  using Clock = PeerCaller::Clock;

  struct Measurement {
    ClockLead lead;
    Clock::time_point taken;
  };

  static constexpr std::chrono::seconds kInterval{10};
  static constexpr std::chrono::seconds kCallTimeout{10};
  static constexpr std::chrono::minutes kMemory{10};  // A peer that restarts keeps its part in the majority.

  static std::string Problem(std::int64_t correction_ms, bool disputed) {
    if (disputed) return "no majority of the clocks agrees, so its writes get no time";
    if (correction_ms == 0) return "";
    return fmt::format("it is {:.1f} s {} the majority, whose time its writes get",
                       static_cast<double>(std::abs(correction_ms)) / 1000,
                       correction_ms > 0 ? "behind" : "ahead of");
  }

  [[nodiscard]] bool HasStepped() const {
    return std::abs(RevisionClock::SystemOffsetMs() - system_offset_ms_) > kClockAgreementMs;
  }

  // Returns when no call is in flight.
  Job::Pause Run(const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { caller_.Wake(); });
    for (; !stop.stop_requested(); caller_.Wait(next_round_)) {
      const std::shared_ptr<const Members> members = member_.database().members();
      if (HasStepped()) measurements_.clear();
      system_offset_ms_ = RevisionClock::SystemOffsetMs();
      std::erase_if(measurements_, [&](const auto& each) {
        return members->Find(each.first) == nullptr || Clock::now() - each.second.taken > kMemory;
      });
      Judge();
      if (round_requested_.exchange(false) || Clock::now() >= next_round_) BeginRound(*members);
      if (calls_ == 0) break;
    }
    return next_round_ - Clock::now();
  }

  void BeginRound(const Members& members) {
    next_round_ = Clock::now() + kInterval;
    for (const MemberInfo& peer : members.members) {
      if (peer.id == member_.self()) continue;
      for (const std::string& url : peer.peer_urls) Measure(peer.id, url);
    }
  }

  void Measure(raft::NodeId peer, const std::string& url) {
    const auto reading = std::make_shared<v1::ClockReading>();
    const auto done = [this, peer, reading, sent = WallTimeNow()](const absl::Status& status) {
      --calls_;
      const WallTime theirs{reading->unix_ms()};
      const WallTime received = WallTimeNow();
      if (!status.ok() || theirs <= kUnknownTime || theirs > kMaxWallTime || received < sent) return;
      measurements_[peer] = {
          .lead = {.min_ms = theirs.value() - received.value(), .max_ms = theirs.value() - sent.value()},
          .taken = Clock::now()};
    };
    ++calls_;
    caller_.Begin(url, {.path = kReadClockPath, .message = v1::ClockReading(), .timeout = kCallTimeout},
                  *reading, done);
  }

  void Judge() {
    std::vector<ClockLead> leads;
    leads.reserve(measurements_.size());
    for (const auto& [peer, measurement] : measurements_) leads.push_back(measurement.lead);
    const std::optional<std::int64_t> correction = CorrectionToMajority(std::move(leads));
    const bool changed = correction.has_value() == RevisionClock::IsDisputed() ||
                         (correction.value_or(0) == 0) != (correction_ms_ == 0);
    RevisionClock::Correct(correction);
    correction_ms_ = correction.value_or(0);
    if (!changed) return;
    if (correction == 0) return LogInfo("the clock no longer differs from the peers' clocks");
    LogWarning("the clock differs from the peers' clocks; synchronize them",
               {{"reason", Problem(correction_ms_, !correction)}});
  }

  const PartContext& member_;
  std::uint64_t streams_ = 0;                         // The main thread's own.
  std::map<raft::NodeId, Measurement> measurements_;  // Only `job_` uses this and the next two.
  Clock::time_point next_round_;
  int calls_ = 0;
  std::atomic<std::int64_t> system_offset_ms_ = RevisionClock::SystemOffsetMs();  // As the job last saw it.
  std::atomic<std::int64_t> correction_ms_ = 0;
  std::atomic<bool> round_requested_ = false;
  PeerCaller caller_{member_.tls.outbound()};
  Job job_;
};

}  // namespace

std::unique_ptr<Part> MakeClockComparison(const PartContext& member) {
  return std::make_unique<ClockComparison>(member);
}

}  // namespace cairn::kv::node
