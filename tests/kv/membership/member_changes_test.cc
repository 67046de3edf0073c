#include "kv/membership/member_changes.h"

#include <absl/status/status.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <vector>

#include "kv/model/monotonic_time.h"

namespace cairn::kv {
namespace {

// A leader whose earlier change, the addition of learner 2, commits only after the second read barrier.
class LeaderWithPendingChange final : public raft::Group {
 public:
  void Propose(Payload /*command*/, raft::ProposeDone /*done*/) override { ADD_FAILURE(); }
  void ReadBarrier(raft::ReadDone done) override {
    if (++barriers_ > 2) applied.config = status().config;
    done(absl::OkStatus());
  }
  [[nodiscard]] raft::GroupStatus status() const override {
    raft::GroupStatus status;
    status.leader = status.self = raft::NodeId{1};
    status.config.voters = {raft::NodeId{1}};
    status.config.learners = {raft::NodeId{2}};
    return status;
  }
  [[nodiscard]] bool has_leader() const override { return true; }
  void TransferLeadership(std::optional<raft::NodeId> /*to*/,
                          absl::AnyInvocable<void(absl::Status)> /*done*/) override {
    ADD_FAILURE();
  }
  void ChangeMembership(raft::MembershipChange /*change*/, raft::ProposeDone /*done*/) override {
    ADD_FAILURE();
  }

  Members applied;

 private:
  int barriers_ = 0;
};

TEST(MemberChanges, APlanSeesAnEarlierChangeThatTimedOut) {
  LeaderWithPendingChange leader;
  leader.applied.config.voters = {raft::NodeId{1}};
  MemberChanges changes(leader, [&] { return std::make_shared<Members>(leader.applied); },
                        {.max_learners = 1});
  std::vector<bool> saw_learner;
  const auto plan = [&](const ClusterView& view, raft::NodeId /*unused*/) {
    saw_learner.push_back(view.members.config.IsLearner(raft::NodeId{2}));
    return raft::MembershipChange();
  };
  EXPECT_TRUE(changes.ExecutePlan(plan, MonotonicNow() + absl::Minutes(1)).ok());
  EXPECT_EQ(saw_learner, std::vector<bool>{true});
}

}  // namespace
}  // namespace cairn::kv
