#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <vector>

#include "kv/supervisor/controller.h"
#include "kv/supervisor/health_policy.h"
#include "kv/supervisor/step.h"

namespace cairn::kv::supervisor {

// Runs the MembershipController of a self-managed member, with the evidence that each change needs.
class LeaderDuties {
 public:
  explicit LeaderDuties(const HealthPolicy& health) : health_(health) {}

  // Returns the members to which a surplus leader may transfer now.
  std::vector<raft::NodeId> Run(const Step& step);

  // These two methods REQUIRE facts from after a read barrier, with no other change in flight.
  MembershipController::Action PlanChange(const Situation& situation);
  absl::StatusOr<MembershipController::Enrollment> PlanEnrollment(const Situation& situation,
                                                                  const Applicant& applicant);
  void OnChangeEnded();

  [[nodiscard]] MembershipController& controller() { return controller_; }
  [[nodiscard]] const MembershipController& controller() const { return controller_; }
  [[nodiscard]] const std::string& obstacle() const { return obstacle_; }

 private:
  // A follower that lacks the entry `confirmed` does not count as healthy.
  void Observe(const Situation& situation, raft::Index confirmed = {});
  MembershipController::Action PlanNext(const Situation& situation, raft::Index confirmed = {});
  void AskAboutSilentMembers(const Step& step);
  [[nodiscard]] std::string DeclareFirstSize(const Step& step);
  std::vector<raft::NodeId> Confirm(const Step& step);

  struct Confirmation {
    raft::Term term;
    raft::Index index;
    Time began;
  };

  const HealthPolicy& health_;
  MembershipController controller_;
  std::optional<Confirmation> confirmation_;
  bool change_in_flight_ = false;
  Time next_attempt_;
  std::string obstacle_;
};

// The log lines for a change that has been made.
[[nodiscard]] std::vector<SupervisorEvent> EventsOf(const raft::MembershipChange& change,
                                                    const std::string& evidence);

}  // namespace cairn::kv::supervisor
