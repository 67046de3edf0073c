#pragma once

#include <gtest/gtest.h>

#include "kv/feature/etcd/takeover/local_cluster.h"
#include "tests/kv/apply/member_under_test.h"

namespace cairn::kv::test {

// A leader whose proposals are applied at once.
class FollowingMember final : public raft::Group, public RevisionFeed {
 public:
  // Goes through the phases of a successful takeover, up to `goal`.
  void AdvanceTo(FollowPhase goal) {
    using enum FollowPhase;
    for (const FollowPhase phase : {kLoading, kFollowing, kVerifying, kFencing, kFinishing, kComplete}) {
      if (phase <= local.phase() || phase > goal) continue;
      ASSERT_EQ(Enter(phase), absl::OkStatus());
    }
  }
  absl::Status Enter(FollowPhase phase) {
    FollowState state = local.state();
    if (phase == FollowPhase::kVerifying) ++state.attempt;
    state.final_revision = local.revision();
    return local.Enter(phase, state);
  }

  void Propose(Payload command, raft::ProposeDone done) override {
    EXPECT_LE(command.size(), etcd::takeover::ProposalWindow::kEntryBytes + 64);
    if (proposals_left-- <= 0) return done(raft::MakeRaftError(raft::RaftError::kNoLeader, "no leader"));
    done(std::unique_ptr<raft::ApplyResult>(member.Apply(std::move(command))));
  }
  void ReadBarrier(raft::ReadDone done) override { done(absl::OkStatus()); }
  [[nodiscard]] raft::GroupStatus status() const override { return {}; }
  [[nodiscard]] bool has_leader() const override { return true; }
  void TransferLeadership(std::optional<raft::NodeId> /*to*/,
                          absl::AnyInvocable<void(absl::Status)> /*done*/) override {}
  void ChangeMembership(raft::MembershipChange /*change*/, raft::ProposeDone /*done*/) override {}
  void OnRevisions(std::span<const std::shared_ptr<const RevisionEvents>> /*revisions*/) override {}
  void OnStateReplaced(Revision /*current*/, Revision /*compacted*/) override {}

  int proposals_left = INT32_MAX;
  MemoryStoreDirectory directory;
  MemberUnderTest member{directory};
  etcd::takeover::LocalGroup local{*this, member.database(), *this};
};

}  // namespace cairn::kv::test
