#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "raft/replica/group.h"

namespace cairn::kv::test {

// A fake raft::Group that queues proposals until the test completes them. Not thread-safe.
class ScriptedGroup : public raft::Group {
 public:
  void Propose(Payload command, raft::ProposeDone done) override {
    proposals.emplace_back(std::move(command), std::move(done));
  }
  void ReadBarrier(raft::ReadDone /*done*/) override {}
  [[nodiscard]] raft::GroupStatus status() const override {
    raft::GroupStatus status;
    status.self = raft::NodeId{1};
    status.leader = raft::NodeId{leads ? 1U : 2U};
    return status;
  }
  [[nodiscard]] bool has_leader() const override { return true; }
  void TransferLeadership(std::optional<raft::NodeId> /*to*/,
                          absl::AnyInvocable<void(absl::Status)> /*done*/) override {
    ++transfers;
  }
  void ChangeMembership(raft::MembershipChange /*change*/, raft::ProposeDone /*done*/) override {}

  // Completes the oldest proposal.
  void Respond(absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
    raft::ProposeDone done = std::move(proposals.front().second);
    proposals.pop_front();
    done(std::move(result));
  }

  bool leads = true;
  int transfers = 0;  // The number of leadership transfers requested.
  std::deque<std::pair<Payload, raft::ProposeDone>> proposals;
};

}  // namespace cairn::kv::test
