#include <functional>

#include "kv/feature/repair/offline/repair_server.h"
#include "kv/feature/repair/offline/report.h"
#include "kv/node/parts/parts.h"

namespace cairn::kv::node {
namespace {

class RepairPart final : public Part {
 public:
  RepairPart(const PartContext& member, const RepairHistory& history)
      : member_(member),
        history_(history),
        server_({.cluster = member.storage.identity().cluster,
                 .self = member.self(),
                 .group = member.replica,
                 .database = member.database(),
                 .corruption_state = member.storage.corruption_state(),
                 .seen_incarnation = std::bind_front(&SeenPeers::IncarnationOf, &member.storage.seen_peers()),
                 .read_committed = std::bind_front(&raft::ReplicaRuntime::ReadCommitted, &member.replica),
                 .lineage = &member.storage.lineage()}) {}

  absl::Status Step(const Tick& tick) override {
    server_.Step(tick.now);
    return absl::OkStatus();
  }
  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kServing) server_.Stop();
  }
  bool ServePeer(raft::UnaryRequest& request) override {
    if (request.method != repair::kRepairPath) return false;
    server_.Serve(std::move(request));
    return true;
  }
  void Describe(cairn::v1::MemberDetails& details) const override {
    repair::DescribeRepairs(history_, member_.CanSelfRepair(), details);
  }
  void AddMetrics(api::MetricFamilies& out) override {
    repair::AddRepairMetrics(history_, /*in_progress=*/false, out);
  }

 private:
  const PartContext& member_;
  const RepairHistory& history_;
  repair::RepairServer server_;
};

}  // namespace

std::unique_ptr<Part> MakeRepair(const PartContext& member, const RepairHistory& history) {
  return std::make_unique<RepairPart>(member, history);
}

}  // namespace cairn::kv::node
