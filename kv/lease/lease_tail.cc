#include "kv/lease/lease_tail.h"

#include <algorithm>
#include <limits>
#include <string_view>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

std::optional<Command> WithoutEnvelopes(Command command) {
  if (command.kind == CommandKind::kAsUser) {
    const std::optional<UserCommand> inner = DecodeAsUser(command.body);
    if (!inner) return std::nullopt;
    command = inner->command;
  }
  if (command.kind != CommandKind::kInSession) return command;
  const std::optional<SessionCommand> inner = DecodeInSession(command.body);
  return inner ? std::optional(inner->command) : std::nullopt;
}

template <typename Request>
std::optional<Request> ParseLeaseRequest(std::string_view body) {
  Request request;
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) return std::nullopt;
  return request;
}

std::optional<LeaseId> GrantedOrRevokedBy(const Command& command) {
  if (command.kind == CommandKind::kLeaseGrant) {
    if (const auto grant = ParseLeaseRequest<etcdserverpb::LeaseGrantRequest>(command.body))
      return LeaseId{grant->id()};
  } else if (command.kind == CommandKind::kLeaseRevoke) {
    if (const auto revoke = ParseLeaseRequest<etcdserverpb::LeaseRevokeRequest>(command.body))
      return LeaseId{revoke->id()};
  }
  return std::nullopt;
}

std::uint64_t MsUntil(ClusterTime deadline, ClusterTime from) {
  return deadline > from ? deadline.value() - from.value() : 0;
}

}  // namespace

void LeaseTail::Update(raft::Index applied, std::span<const raft::Entry> unapplied) {
  for (; !order_.empty() && order_.front().first <= applied; order_.pop_front()) {
    const auto events = events_.find(order_.front().second);
    events->second.erase(events->second.begin());
    if (events->second.empty()) events_.erase(events);
  }
  read_ = std::max(read_, applied);
  const std::size_t known = read_.value() - applied.value();
  CAIRN_ASSERT(known <= unapplied.size(), "read={} applied={} unapplied={}", read_, applied,
               unapplied.size());
  for (const raft::Entry& entry : unapplied.subspan(known)) Read(entry);
}

// A renewal counts only outside envelopes, where nothing can reject it.
void LeaseTail::Read(const raft::Entry& entry) {
  CAIRN_ASSERT(entry.id.index == Next(read_), "entry {} after {}", entry.id.index, read_);
  read_ = entry.id.index;
  if (entry.kind != raft::EntryKind::kCommand) return;
  const absl::StatusOr<Command> command = DecodeCommand(entry.payload.bytes());
  if (!command.ok()) return;
  if (command->kind == CommandKind::kLeaseRenew) {
    const auto renewals = ParseLeaseRequest<v1::RenewLeases>(command->body);
    if (!renewals) return;
    for (const std::int64_t id : renewals->ids())
      Add(LeaseId{id}, {.index = read_, .time = entry.time, .renews = true});
    return;
  }
  const std::optional<Command> inner = WithoutEnvelopes(*command);
  if (const std::optional<LeaseId> id = inner ? GrantedOrRevokedBy(*inner) : std::nullopt)
    Add(*id, {.index = read_, .time = entry.time, .renews = false});
}

void LeaseTail::Add(LeaseId id, const Event& event) {
  events_[id].push_back(event);
  order_.emplace_back(event.index, id);
}

std::span<const LeaseTail::Event> LeaseTail::EventsOf(LeaseId id) const {
  const auto events = events_.find(id);
  return events == events_.end() ? std::span<const Event>() : events->second;
}

bool LeaseTail::IsChanging(LeaseId id, raft::Index commit) const {
  return std::ranges::any_of(EventsOf(id),
                             [&](const Event& event) { return !event.renews && event.index <= commit; });
}

// Decides how much time a client may be promised. Cluster time never runs faster than real time, and only an
// entry at or after the deadline can expire a lease. The log has one of these futures:
//
// - It keeps all its entries. Then the last renewal's deadline counts, from the present cluster time.
// - A new leader lacks an uncommitted renewal, and with it all later entries. It continues from a cluster
// time
//   no later than that renewal's, so the lease has what it had left then. That does not shrink while the
//   renewal waits for a slow disk, because the old leader's time is discarded with its entries.
//
// The least of these is certain. A renewal that came after the deadline may follow the lease's expiry, so
// nothing is certain until it is applied.
std::uint64_t LeaseTail::CertainMs(LeaseId id, const GrantedLease& lease, raft::Index commit,
                                   ClusterTime at) const {
  const auto ttl_ms = static_cast<std::uint64_t>(lease.ttl_seconds) * 1000;
  std::uint64_t certain = std::numeric_limits<std::uint64_t>::max();
  ClusterTime deadline = lease.deadline;
  for (const Event& event : EventsOf(id)) {
    if (!event.renews) continue;
    if (deadline <= event.time) return 0;
    if (event.index > commit) certain = std::min(certain, MsUntil(deadline, event.time));
    deadline = std::max(deadline, ClusterTime{event.time.value() + ttl_ms});
  }
  return std::min(certain, MsUntil(deadline, at));
}

bool LeaseTail::IsRenewedAt(LeaseId id, ClusterTime time) const {
  const std::span<const Event> events = EventsOf(id);
  return !events.empty() && events.back().renews && events.back().time >= time;
}

}  // namespace cairn::kv
