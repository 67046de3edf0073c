#include "kv/node/parts/part.h"

#include <algorithm>

#include "kv/apply/kv_result.h"
#include "kv/integrity/damage.h"
#include "raft/replica/group.h"

namespace cairn::kv::node {
namespace {

absl::Status AwaitUnlessStopped(const raft::AwaitedStatus& awaited, const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    if (const auto status = awaited.WaitFor(std::chrono::milliseconds(100))) return *status;
  }
  return absl::CancelledError("the member stops");
}

}  // namespace

absl::Status PartContext::ProposeAndWait(Payload command, const std::stop_token& stop) const {
  const raft::AwaitedStatus applied;
  replica.Propose(std::move(command), [set = applied.Setter()](const auto& result) {
    set(result.ok() ? static_cast<KvResult&>(**result).status : result.status());
  });
  return AwaitUnlessStopped(applied, stop);
}

absl::Status PartContext::AwaitReadBarrier(const std::stop_token& stop) const {
  const raft::AwaitedStatus current;
  replica.ReadBarrier(current.Setter());
  return AwaitUnlessStopped(current, stop);
}

bool PartContext::FoundsCluster() const {
  const std::shared_ptr<const Members> members = database().members();
  return members->Find(self()) != nullptr &&
         std::ranges::none_of(members->members,
                              [](const MemberInfo& each) { return each.incarnation.has_value(); });
}

bool PartContext::CanSelfRepair() const {
  return settings.self_repair && HasQuorumWithout(database().members()->config, self());
}

}  // namespace cairn::kv::node
