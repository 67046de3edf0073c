#include "kv/membership/sole_membership.h"

#include "kv/store/schema/schema.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

absl::Status ApplySoleMembership(MemberInfo self, raft::Term term, raft::StateMachine& machine) {
  Members alone;
  alone.config.voters.push_back(self.id);
  alone.members.push_back(std::move(self));
  const raft::SnapshotMeta state = machine.recovered();
  raft::ApplyItem item;
  item.entry = {.id = {.term = term, .index = Next(state.last.index)},
                .kind = raft::EntryKind::kMembership,
                .time = state.time,
                .proposal = {},
                .payload = Payload::FromString(schema::EncodeMembers(alone))};
  return machine.Apply(std::span(&item, 1));
}

}  // namespace

absl::Status ApplyRestOfLog(const raft::RestoredState& log, raft::NodeId self, raft::StateMachine& machine) {
  std::vector<raft::ApplyItem> items;
  for (const raft::Entry& entry : log.entries) {
    if (entry.id.index <= log.applied) continue;
    items.emplace_back().entry = entry;
    if (entry.kind != raft::EntryKind::kMembership) continue;
    CAIRN_ASSIGN_OR_RETURN(const raft::Membership membership, raft::DecodeMembership(entry.payload.bytes()));
    // A pending removal of this member would retire its ID.
    if (!membership.config.Contains(self)) items.back().entry.kind = raft::EntryKind::kEmpty;
  }
  return items.empty() ? absl::OkStatus() : machine.Apply(items);
}

absl::Status MakeSoleMember(raft::NodeId self, const std::vector<std::string>& peer_urls,
                            const raft::RestoredState& log, KvDatabase& database, bool replaces_urls) {
  raft::StateMachine& machine = database.state_machine();
  CAIRN_RETURN_IF_ERROR(ApplyRestOfLog(log, self, machine));
  const std::shared_ptr<const Members> before = database.members();
  const MemberInfo* const recorded = before->Find(self);
  MemberInfo member = recorded != nullptr ? *recorded : MemberInfo{.id = self};
  if (recorded == nullptr || replaces_urls) member.peer_urls = peer_urls;
  // The change bypasses the log, where it would break Raft's rules for membership changes. The store is then
  // ahead of the log, as after a snapshot, and the next Reconcile() restarts the log there.
  CAIRN_RETURN_IF_ERROR(
      ApplySoleMembership(std::move(member), raft::Term{log.hard_state.term.value() + 1}, machine));
  return database.Close();
}

}  // namespace cairn::kv
