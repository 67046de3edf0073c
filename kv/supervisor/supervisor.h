#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "cairn/diagnosis.pb.h"
#include "kv/supervisor/health_policy.h"
#include "kv/supervisor/leader_duties.h"
#include "kv/supervisor/leadership.h"
#include "kv/supervisor/peer_survey.h"
#include "kv/supervisor/run_check.h"
#include "kv/supervisor/strangers.h"
#include "raft/transport/frame.h"

namespace cairn::kv::supervisor {

// A starting member dials and follows a leader, but votes only once it has asked its peers what is committed.
struct Starting {};
struct Serving {};
// A peer has evidence that this process is not its member. It has no streams and no vote, and asks again.
struct Rejected {
  Time since;
  std::string evidence;
};
using Stopped = Acts::Stop;  // Final.
using State = std::variant<Starting, Serving, Rejected, Stopped>;

// All that a running member decides by itself, as a function of its inputs: facts and reports go in, and acts
// come out. Facts::now must not decrease. Not thread-safe.
class Supervisor {
 public:
  // Holds the elections, so make it before the replica runs. `lineage` must outlive it.
  Supervisor(Options options, const Facts& facts, raft::LineageTracker& lineage);

  // Call with a sample every Timing::kTick, and without one after each other input below.
  Acts RunStep(const Facts& facts, std::optional<Sample> sample);

  // The end of one of Acts::calls.
  void OnResult(const Facts& facts, const std::string& url, absl::StatusOr<v1::PeerReport> result);
  // A peer's call. That of a process which waits to join has only the probe.
  v1::PeerReport Respond(const Facts& facts, const v1::PeerReport& caller);
  // As TransportHooks::admits_run.
  [[nodiscard]] bool AdmitsStream(const Facts& facts, const raft::Hello& hello, bool dialled);

  // As in LeaderDuties.
  MembershipController::Action PlanChange(const Facts& facts) { return duties_.PlanChange(Observe(facts)); }
  void OnChangeEnded() { duties_.OnChangeEnded(); }
  absl::StatusOr<MembershipController::Enrollment> PlanEnrollment(const Facts& facts,
                                                                  const Applicant& applicant);

  // For a leader that stops, or that an operator removes.
  [[nodiscard]] std::optional<raft::NodeId> ChooseSuccessor(const Facts& facts);

  // Adds to the links that `details` already has.
  void Describe(const Facts& facts, cairn::v1::MemberDetails& details);
  [[nodiscard]] const State& state() const { return state_; }

 private:
  // How far the sender of a report is believed.
  struct Sender {
    enum class Kind : std::uint8_t {
      kUnadmitted,  // The sender may not speak for the member that it names. Nothing is taken from it.
      // The sender is not known to share this member's history, so its removals and indexes mean nothing.
      kUnrelated,
      kPeer,
    };
    Kind kind;
    std::string rejection = {};  // The evidence against a kUnadmitted, if there is any.
  };

  // What peers rely on without asking again, so each change is sent to all.
  struct Announced {
    PeerView::Streams streams = {};
    bool is_corrupt = false;
    bool lacks_follow_flag = false;
    bool reaches_etcd = false;
    std::uint32_t secret_fingerprint = 0;
    raft::Index acknowledged = {};

    friend bool operator==(const Announced&, const Announced&) = default;
  };

  // The leader's finding that this self-managed member runs on an older copy of its disk.
  struct LossReports {
    std::optional<Time> announced = {};  // When the leader last asked to be called about it.
    int count = 0;
    Time next = {};
  };

  enum class Address : std::uint8_t {
    kUnconfirmed,
    kReached,
    kDiffers
  };  // Whether peers use the recorded URL.

  Situation Observe(const Facts& facts);
  [[nodiscard]] v1::PeerReport OwnReport(const Situation& situation) const;
  [[nodiscard]] Sender Classify(const Situation& situation, const v1::PeerReport& report);
  void TakeReport(const Sender& sender, const v1::PeerReport& report);
  void RespondToPeer(const Situation& situation, const v1::PeerReport& caller, v1::PeerReport& response);
  void OnLossReported(Time now);

  void Enter(State state);
  [[nodiscard]] State NextState(const Step& step) const;
  [[nodiscard]] std::string FindRejection(const Step& step) const;
  void RunRejected(const Step& step, const Rejected& rejected);
  void RunMember(const Step& step, bool has_health_reports);
  void CheckAddress(const Step& step);
  void Announce(const Step& step);
  void ProbeAbsentMembers(const Step& step);
  void MakeCalls(const Step& step);
  void CheckInvariants(const Step& step) const;

  const Options options_;
  raft::LineageTracker& lineage_;
  const Time start_;
  const raft::Index last_at_start_;
  State state_;

  PeerView view_;
  RunCheck runs_{lineage_.known()};
  Strangers strangers_;
  PeerSurvey survey_{lineage_};
  HealthPolicy health_{options_.priority};
  LeaderDuties duties_{health_};
  Leadership leadership_;

  std::shared_ptr<const Members> members_;  // As last observed.
  Announced announced_;
  Time announced_at_ = start_;
  LossReports losses_;
  Address address_ = Address::kUnconfirmed;
};

}  // namespace cairn::kv::supervisor
